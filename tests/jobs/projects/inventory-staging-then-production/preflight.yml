inventory:
  vars_dir: .
  groups:
    staging: {}
    production: {}
  hosts:
    - {name: lobby, address: 127.0.0.1, port: 2201, username: deploy, groups: [staging]}
    - {name: hall, address: 127.0.0.1, port: 2202, username: deploy, groups: [production]}
