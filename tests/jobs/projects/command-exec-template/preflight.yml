inventory:
  hosts:
    - {name: here, transport: local, vars: {room: Main Hall}}
    - {name: lobby, address: 127.0.0.1, port: 2201, username: deploy, vars: {room: "Ann's $5 shop"}}
