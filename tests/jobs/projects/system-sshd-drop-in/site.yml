become: true
tasks:
  - name: Allow only keys
    file:
      dest: /etc/ssh/sshd_config.d/10-keys-only.conf
      content: |
        PasswordAuthentication no
