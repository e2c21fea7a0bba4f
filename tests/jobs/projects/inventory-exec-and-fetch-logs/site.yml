become: true
tasks:
  - name: Log folder
    directory:
      path: /var/log/player
      mode: "0750"
