player:
  debug: true
