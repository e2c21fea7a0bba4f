# Each simulated kiosk is a folder on this machine, and its screen is an image in that folder.
# _demo_programs is for the demo only: it gives a kiosk its own preflight-app, and turns sudo off.
project: demo-museum
settings:
  concurrency: 12
  init_timeout: 60s  # this may be a slow machine
vars:
  volume: 40
inventory:
  groups:
    lobby: {}
    fossils: {}
    ocean: {}
    space: {}
    gallery: {}
    cinema: {vars: {volume: 75}}
  hosts:
    - {name: lobby-1, transport: local, groups: [lobby], vars: {screenshot_display: kiosks/lobby-1/screen.png, _demo_programs: kiosks/lobby-1/bin}}
    - {name: lobby-2, transport: local, groups: [lobby], vars: {screenshot_display: kiosks/lobby-2/screen.png, _demo_programs: kiosks/lobby-2/bin}}
    - {name: lobby-3, transport: local, groups: [lobby], vars: {screenshot_display: kiosks/lobby-3/screen.png, _demo_programs: kiosks/lobby-3/bin}}
    - {name: lobby-4, transport: local, groups: [lobby], vars: {screenshot_display: kiosks/lobby-4/screen.png, _demo_programs: kiosks/lobby-4/bin}}
    - {name: fossils-1, transport: local, groups: [fossils], vars: {screenshot_display: kiosks/fossils-1/screen.png, _demo_programs: kiosks/fossils-1/bin}}
    - {name: fossils-2, transport: local, groups: [fossils], vars: {screenshot_display: kiosks/fossils-2/screen.png, _demo_programs: kiosks/fossils-2/bin}}
    - {name: fossils-3, transport: local, groups: [fossils], vars: {screenshot_display: kiosks/fossils-3/screen.png, _demo_programs: kiosks/fossils-3/bin}}
    - {name: fossils-4, transport: local, groups: [fossils], vars: {screenshot_display: kiosks/fossils-4/screen.png, _demo_programs: kiosks/fossils-4/bin}}
    - {name: ocean-1, transport: local, groups: [ocean], vars: {screenshot_display: kiosks/ocean-1/screen.png, _demo_programs: kiosks/ocean-1/bin}}
    - {name: ocean-2, transport: local, groups: [ocean], vars: {screenshot_display: kiosks/ocean-2/screen.png, _demo_programs: kiosks/ocean-2/bin}}
    - {name: ocean-3, transport: local, groups: [ocean], vars: {screenshot_display: kiosks/ocean-3/screen.png, _demo_programs: kiosks/ocean-3/bin}}
    - {name: ocean-4, transport: local, groups: [ocean], vars: {screenshot_display: kiosks/ocean-4/screen.png, _demo_programs: kiosks/ocean-4/bin}}
    - {name: space-1, transport: local, groups: [space], vars: {screenshot_display: kiosks/space-1/screen.png, _demo_programs: kiosks/space-1/bin}}
    - {name: space-2, transport: local, groups: [space], vars: {screenshot_display: kiosks/space-2/screen.png, _demo_programs: kiosks/space-2/bin}}
    - {name: space-3, transport: local, groups: [space], vars: {screenshot_display: kiosks/space-3/screen.png, _demo_programs: kiosks/space-3/bin}}
    - {name: space-4, transport: local, groups: [space], vars: {screenshot_display: kiosks/space-4/screen.png, _demo_programs: kiosks/space-4/bin}}
    - {name: gallery-1, transport: local, groups: [gallery], vars: {screenshot_display: kiosks/gallery-1/screen.png, _demo_programs: kiosks/gallery-1/bin}}
    - {name: gallery-2, transport: local, groups: [gallery], vars: {screenshot_display: kiosks/gallery-2/screen.png, _demo_programs: kiosks/gallery-2/bin}}
    - {name: gallery-3, transport: local, groups: [gallery], vars: {screenshot_display: kiosks/gallery-3/screen.png, _demo_programs: kiosks/gallery-3/bin}}
    - {name: gallery-4, transport: local, groups: [gallery], vars: {screenshot_display: kiosks/gallery-4/screen.png, _demo_programs: kiosks/gallery-4/bin}}
    - {name: cinema-1, transport: local, groups: [cinema], vars: {screenshot_display: kiosks/cinema-1/screen.png, _demo_programs: kiosks/cinema-1/bin}}
    - {name: cinema-2, transport: local, groups: [cinema], vars: {screenshot_display: kiosks/cinema-2/screen.png, _demo_programs: kiosks/cinema-2/bin}}
    - {name: cinema-3, transport: local, groups: [cinema], vars: {screenshot_display: kiosks/cinema-3/screen.png, _demo_programs: kiosks/cinema-3/bin}}
    - {name: cinema-4, transport: local, groups: [cinema], vars: {screenshot_display: kiosks/cinema-4/screen.png, _demo_programs: kiosks/cinema-4/bin}}
