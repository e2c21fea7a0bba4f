project: museum
inventory:
  hosts:
    - {name: a, transport: local}
    - {name: b, transport: local}
    - {name: c, transport: local}
