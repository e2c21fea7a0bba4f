become: true
tasks:
  - name: Message
    file:
      src: motd
      dest: /etc/motd
