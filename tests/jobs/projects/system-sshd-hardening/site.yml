become: true
vars:
  config: /etc/ssh/sshd_config
tasks:
  - name: Allow only keys
    file_line: {path: "{{ item }}", line: PasswordAuthentication no, regex: "^#?PasswordAuthentication"}
    for_each: [/etc/ssh/sshd_config, /etc/ssh/sshd_config.d/50-cloud-init.conf]
  - name: Let the upload account use only SFTP
    file_line: {path: "{{ config }}", line: "{{ item }}"}
    for_each: [Match User upload, ForceCommand internal-sftp, PasswordAuthentication yes]
  - name: Harden the server
    file_line: {path: "{{ config }}", line: "{{ item }}"}
    for_each: [X11Forwarding no, PermitRootLogin no, MaxAuthTries 4, AllowUsers deploy, AllowUsers kiosk]
  - name: Use the built-in SFTP server
    file_line: {path: "{{ config }}", line: Subsystem sftp internal-sftp, like: Subsystem sftp *}
  - name: Add a section for the kiosk
    file_line: {path: "{{ config }}", line: Match User kiosk}
  - name: Forbid its tunnels
    file_line: {path: "{{ config }}", line: "  AllowTcpForwarding no", like: AllowTcpForwarding *}
  - name: Add a section for the tunnel
    file_line:
      path: "{{ config }}"
      block: |
        Match User tunnel
          MaxAuthTries 1
  - name: Limit the kiosk's attempts
    file_line: {path: "{{ config }}", line: MaxAuthTries 2, like: MaxAuthTries *, after: Match User kiosk}
