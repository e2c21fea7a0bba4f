inventory:
  hosts:
    - name: lobby
      address: 127.0.0.1
      port: 2201
      username: deploy
