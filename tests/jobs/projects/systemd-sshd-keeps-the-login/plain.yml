become: true
tasks:
  - name: Settings
    file_line: {path: /etc/ssh/sshd_config, line: 'AllowUsers deploy,kiosk'}
  - name: Reload
    service: {name: ssh, state: reloaded}
