become: true
tasks:
  - name: Close the installer's account
    user: {name: deploy, shell: /usr/sbin/nologin, password_hash: "!", only_groups: true}
