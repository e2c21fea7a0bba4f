inventory:
  hosts:
    - name: pi
      address: 127.0.0.1
      port: 2201
      username: pi
      password: secret:login
