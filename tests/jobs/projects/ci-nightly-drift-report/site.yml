become: true
tasks:
  - name: Settings
    file:
      dest: /etc/player.conf
      content: "volume=70\n"
