become: true
tasks:
  - name: Remove the installer's account
    user: {name: deploy, ensure: absent, remove_home: true}
