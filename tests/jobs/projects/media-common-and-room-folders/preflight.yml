inventory:
  hosts:
    - name: lobby
      transport: local
