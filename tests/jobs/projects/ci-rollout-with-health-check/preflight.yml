inventory:
  hosts:
    - name: one
      address: 127.0.0.1
      port: 2201
      username: deploy
    - name: two
      address: 127.0.0.1
      port: 2202
      username: deploy
