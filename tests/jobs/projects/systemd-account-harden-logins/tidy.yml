become: true
tasks:
  - name: Remove the group that sshd needs
    group: {name: remote, ensure: absent}
