become: true
tasks:
  - name: Allow passwords
    file_line: {path: /etc/ssh/sshd_config, line: PasswordAuthentication yes}
  - name: Restart sshd
    on_change: Allow passwords
    service: {name: sshd, state: restarted}
