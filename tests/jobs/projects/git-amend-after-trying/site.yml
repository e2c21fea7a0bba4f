tasks:
  - name: Greeting
    file:
      src: greeting.txt
      dest: /etc/motd
