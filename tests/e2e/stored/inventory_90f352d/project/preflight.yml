inventory:
  hosts:
    - {name: key, transport: local, platform: {os: linux, arch: amd64}}
    - {name: north, address: 127.0.0.1, groups: [players], vars: {screen: left}}
  groups:
    players: {}
