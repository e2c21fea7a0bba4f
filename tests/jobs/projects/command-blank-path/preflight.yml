inventory:
  hosts:
    - {name: here, transport: local, vars: {folder: "", prefix: null}}
