become: true
vars:
  sshd_settings:
    PermitRootLogin: "no"
    PasswordAuthentication: "no"
    X11Forwarding: "no"
    MaxAuthTries: 3
    AllowUsers: deploy
tasks:
  - name: Harden sshd
    for_each: "{{ sshd_settings | dict2items }}"
    file_line:
      path: /etc/ssh/sshd_config
      regex: '^#?\s*{{ item.key }}\s'
      line: "{{ item.key }} {{ item.value }}"
      validate: [/usr/sbin/sshd, -t, -f, "%s"]
