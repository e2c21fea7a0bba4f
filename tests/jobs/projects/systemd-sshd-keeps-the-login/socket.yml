become: true
tasks:
  - name: No service
    service: {name: ssh, startup_type: manual}
  - name: Socket
    service: {name: ssh.socket, startup_type: automatic}
