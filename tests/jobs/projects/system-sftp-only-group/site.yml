become: true
tasks:
  - name: Group
    group:
      name: sftponly
  - name: Account
    user:
      name: agency
      shell: /usr/sbin/nologin
      groups:
        - sftponly
  - name: Upload folder
    directory:
      path: /srv/sftp/agency/upload
      owner: agency
  - name: Restrict the group
    file_line:
      path: /etc/ssh/sshd_config
      marker: "# {mark} SFTP"
      block: |
        Match Group sftponly
            ChrootDirectory /srv/sftp/%u
            ForceCommand internal-sftp
            AllowTcpForwarding no
      validate: [sshd, -t, -f, "%s"]
  - name: Close dead connections
    file_line:
      path: /etc/ssh/sshd_config
      regex: ^ClientAliveInterval
      line: ClientAliveInterval 300
