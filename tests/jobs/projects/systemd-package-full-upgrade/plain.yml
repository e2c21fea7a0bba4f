become: true
tasks:
  - name: Upgrade
    system_package: {upgrade: true}
