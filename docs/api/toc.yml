- name: Types
  href: ../../obj/api-docs/types/
