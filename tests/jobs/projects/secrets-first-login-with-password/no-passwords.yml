become: true
tasks:
  - name: No passwords
    file:
      dest: /etc/ssh/sshd_config.d/passwords.conf
      content: "PasswordAuthentication no\nKbdInteractiveAuthentication no\n"
