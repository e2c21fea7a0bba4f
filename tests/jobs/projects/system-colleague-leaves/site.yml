become: true
tasks:
  - name: Remove the key
    authorized_key:
      user: deploy
      src: carl.pub
      ensure: absent
  - name: Remove the sudo rule
    file:
      dest: /etc/sudoers.d/carl
      ensure: absent
  - name: Remove the account
    user:
      name: carl
      ensure: absent
      remove_home: true
