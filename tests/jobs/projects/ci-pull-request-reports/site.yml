tasks:
  - name: Account
    user:
      name: kiosk
  - name: Start page
    file:
      dest: /home/kiosk/.config/kiosk/url
      content: https://example.org/?screen=1&lang=en
      owner: kiosk
      group: kiosk
