become: true
tasks:
  - name: Settings
    file: {dest: /etc/ssh/sshd_config.d/10-logins.conf, content: "{{ line }}\n"}
  - name: Reload
    shell: {script: systemctl restart ssh}
    on_change: Settings
