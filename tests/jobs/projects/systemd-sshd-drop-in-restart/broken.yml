become: true
tasks:
  - name: Append a typo
    shell:
      script: echo 'MaxSessions many' >/etc/ssh/sshd_config.d/typo.conf
  - name: Restart sshd
    on_change: Append a typo
    service: {name: ssh, state: restarted}
