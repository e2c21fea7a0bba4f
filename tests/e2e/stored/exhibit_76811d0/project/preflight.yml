project: museum
inventory:
  hosts:
    - {name: here, transport: local, platform: {os: linux, arch: amd64}}
