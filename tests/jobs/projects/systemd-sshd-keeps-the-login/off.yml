become: true
tasks:
  - name: No SSH
    service: {name: ssh, state: disabled}
