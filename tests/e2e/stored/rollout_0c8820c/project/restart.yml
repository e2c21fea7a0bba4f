targets: [a]
tasks:
  - {name: Volume, file: {dest: volume, content: "5"}}
  - {name: Gate, read_only: true, shell: {cmd: test, args: [-e, mended]}}
  - {name: Restart, on_change: [Volume], shell: {cmd: touch, args: [restarted]}}
