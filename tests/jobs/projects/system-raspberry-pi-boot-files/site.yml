tasks:
  - name: No sound
    file_line:
      path: /boot/firmware/config.txt
      like: dtparam=audio=*
      line: dtparam=audio=off
  - name: No Bluetooth
    file_line:
      path: /boot/firmware/config.txt
      after: "[all]"
      line: dtoverlay=disable-bt
  - name: Move the boot messages
    file_line:
      path: /boot/firmware/cmdline.txt
      regex: console=tty1
      replace: console=tty3
  - name: Quiet start
    file_line:
      path: /boot/firmware/cmdline.txt
      regex: '^(?!.*\bquiet\b)(.+)$'
      replace: '\1 quiet'
