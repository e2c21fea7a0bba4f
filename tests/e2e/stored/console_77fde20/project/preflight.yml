project: museum
facts:
  level: cat level
  show: cat show
inventory:
  groups:
    hall: {}
  hosts:
    - {name: a, transport: local, groups: [hall]}
    - {name: b, transport: local}
    - {name: c, transport: local, groups: [hall]}
