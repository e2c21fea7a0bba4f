project: museum
inventory:
  vars: {price: five}
  hosts:
    - {name: localhost, transport: local}
