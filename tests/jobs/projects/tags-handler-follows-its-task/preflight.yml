inventory:
  vars: {volume: 1}
  hosts:
    - {name: here, transport: local}
