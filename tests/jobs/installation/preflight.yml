inventory:
  hosts:
    - name: lobby
      address: lobby
