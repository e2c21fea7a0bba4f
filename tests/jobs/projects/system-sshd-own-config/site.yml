become: true
vars:
  ssh_group: ssh-users
tasks:
  - name: Group
    group:
      name: "{{ ssh_group }}"
  - name: Keep the login account
    user:
      name: deploy
      groups:
        - "{{ ssh_group }}"
  - name: Configuration
    file:
      dest: /etc/ssh/sshd_config
      content_template: sshd_config.j2
      validate: [sshd, -t, -f, "%s"]
  - name: Reload sshd
    on_change: Configuration
    shell:
      script: kill -HUP "$(cat /run/sshd.pid)"
