environment: production
inventory:
  hosts:
    - name: web
      address: 127.0.0.1
      port: 2202
      username: deploy
