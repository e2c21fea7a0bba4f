inventory:
  hosts:
    - {name: here, transport: local, vars: {first_port: 8100}}
    - {name: lobby, address: 127.0.0.1, port: 2201, username: deploy, vars: {first_port: 8200}}
