become: true
tasks:
  - name: Upgrade
    system_package: {upgrade: full}
  - name: Old player
    system_package: {src: player.deb}
  - name: Upgrade again
    system_package: {upgrade: full}
