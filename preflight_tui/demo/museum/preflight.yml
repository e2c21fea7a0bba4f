# Six simulated kiosks. Each is a folder on this machine, below kiosks/.
project: demo-museum
settings:
  init_timeout: 60s  # this may be a slow machine
vars:
  volume: 40
inventory:
  groups:
    lobby: {vars: {page: welcome.html}}
    gallery: {vars: {page: impressionists.html}}
    cinema: {vars: {page: programme.html, volume: 75}}
  hosts:
    - {name: lobby-1, transport: local, groups: [lobby]}
    - {name: lobby-2, transport: local, groups: [lobby]}
    - {name: gallery-1, transport: local, groups: [gallery]}
    - {name: gallery-2, transport: local, groups: [gallery]}
    - {name: gallery-3, transport: local, groups: [gallery]}
    - {name: cinema-1, transport: local, groups: [cinema]}
