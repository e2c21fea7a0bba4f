tasks:
  - name: Settings
    file:
      src: player.conf
      dest: /etc/player.conf
