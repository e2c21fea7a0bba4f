tasks:
  - name: Account
    user:
      name: player
      groups:
        - video
        - audio
  - name: Folder
    directory:
      path: /home/player/Pictures
  - name: Look for the drive
    stat:
      path: /media/usb/DCIM
    register: drive
  - name: Import the photos
    when: drive.exists
    sync:
      remote_src: /media/usb/DCIM
      dest: /home/player/Pictures
