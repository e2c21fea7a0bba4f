become: true
tasks:
  - name: Socket
    service: {name: ssh.socket, startup_type: automatic}
  - name: No service
    service: {name: ssh, startup_type: manual}
