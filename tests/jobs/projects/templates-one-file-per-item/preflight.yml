facts:
  room: cat /etc/room
inventory:
  hosts:
    - name: here
      transport: local
      vars: {model: panel}
