tasks:
  - name: Game
    archive:
      src: game.tar.gz
      dest: /opt/game
      delete: true
      keep:
        - settings.json
      exclude:
        - scores/
