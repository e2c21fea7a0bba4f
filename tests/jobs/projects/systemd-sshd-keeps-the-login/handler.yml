become: true
tasks:
  - name: Settings
    file: {dest: /etc/ssh/sshd_config.d/10-logins.conf, content: "{{ line }}\n"}
  - name: Reload
    service: {name: ssh, state: reloaded}
    on_change: Settings
