become: true
tasks:
  - name: Stop
    service: {name: player, state: stopped, startup_type: manual}
  - name: Unit
    file: {dest: /etc/systemd/system/player.service, ensure: absent}
