- name: Types
  href: ../../obj/api-reference/types/
