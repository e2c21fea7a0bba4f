targets: [b]
tasks:
  - {name: Player, service: {name: player, state: running}}
