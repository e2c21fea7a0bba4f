name: Switch on the projector (its plugin is broken)
targets: [cinema]

tasks:
  - name: Switch on the projector
    module: projector
