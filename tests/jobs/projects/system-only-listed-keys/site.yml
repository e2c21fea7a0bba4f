tasks:
  - name: The technicians' keys
    authorized_key:
      user: deploy
      src: technicians.keys
      exclusive: true
