tasks:
  - name: Group
    group:
      name: guides
  - name: Account
    user:
      name: guide
      groups:
        - guides
  - name: Rule
    file:
      dest: /etc/sudoers.d/guides
      content: "%guides ALL=(root) NOPASSWD: /usr/bin/id, /usr/sbin/reboot"
      mode: "0440"
      validate: [visudo, -cf, "%s"]
