inventory:
  hosts:
    - {name: dino, address: 127.0.0.1, port: 2201, username: deploy}
    - {name: whale, address: 127.0.0.1, port: 2202, username: deploy}
