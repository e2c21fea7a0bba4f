become: true
tasks:
  - name: Hardening
    for_each:
      - PermitRootLogin no
      - X11Forwarding no
      - MaxAuthTries 4
    file_line:
      path: /etc/ssh/sshd_config
      line: "{{ item }}"
      validate: [/usr/sbin/sshd, -t, -f, "%s"]
  - name: Uploaders
    file_line:
      path: /etc/ssh/sshd_config
      marker: "# {mark} uploaders"
      block: |
        Match User upload
            ForceCommand internal-sftp
            X11Forwarding no
            AllowTcpForwarding no
      validate: [/usr/sbin/sshd, -t, -f, "%s"]
  - name: Keep connections alive
    file_line:
      path: /etc/ssh/sshd_config
      regex: '^#?ClientAliveInterval'
      line: ClientAliveInterval 120
