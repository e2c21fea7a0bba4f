project: museum
inventory:
  hosts:
    - {name: hall, transport: local}
