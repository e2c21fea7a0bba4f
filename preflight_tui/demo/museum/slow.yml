name: Test the cinema's display (slow, so cancel it)
targets: [cinema]

tasks:
  - name: Probe the display for two minutes
    module: slow_probe
    params:
      seconds: 120
