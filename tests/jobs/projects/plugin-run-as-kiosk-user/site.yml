become: {user: kiosk}
tasks:
  - module: note
    params: {path: /home/kiosk/note, content: welcome}
