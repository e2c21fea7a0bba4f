player:
  volume: 30
