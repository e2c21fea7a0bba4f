tasks:
  - uses: common
  - name: Player
    uses: player
    with:
      player_rotation: 90
  - name: Restart the player
    on_change: Player
    shell:
      script: echo restarted >> /var/log/player-restarts
