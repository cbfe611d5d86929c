# Leaves out what Orleans generates, and the members that every object inherits.
apiRules:
  - exclude:
      uidRegex: ^OrleansCodeGen
  - exclude:
      uidRegex: ^System\.(Object|ValueType)
