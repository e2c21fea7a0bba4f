become: true
tasks:
  - name: Back up the list of packages again
    service: {name: dpkg-db-backup.timer, state: running, startup_type: automatic}
