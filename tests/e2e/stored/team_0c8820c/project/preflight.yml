project: museum
inventory:
  hosts:
    - {name: hall, transport: local}
    - {name: lab, transport: local}
