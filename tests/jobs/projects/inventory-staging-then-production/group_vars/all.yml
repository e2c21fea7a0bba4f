player:
  volume: 70
  debug: false
