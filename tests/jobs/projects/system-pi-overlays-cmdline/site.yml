tasks:
  - name: I2C
    file_line:
      path: /boot/firmware/config.txt
      line: dtparam=i2c_arm=on
      like: dtparam=i2c_arm=*
  - name: Clock and splash
    for_each:
      - dtoverlay=i2c-rtc,ds3231
      - disable_splash=1
    file_line:
      path: /boot/firmware/config.txt
      line: "{{ item }}"
  - name: Faster Pi 4
    file_line:
      path: /boot/firmware/config.txt
      after: "[pi4]"
      line: arm_boost=1
      like: arm_boost=*
  - name: Quiet boot
    file_line:
      path: /boot/firmware/cmdline.txt
      regex: '^(?!.*\bquiet\b)(.+)$'
      replace: '\1 quiet'
