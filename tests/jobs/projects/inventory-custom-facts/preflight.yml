inventory:
  hosts:
    - name: here
      transport: local
facts:
  screen: head -n 1 /etc/screen-mode
  second_screen: cat /etc/second-screen-mode
