tasks:
  - name: Defaults for all hosts
    file_line: {path: "{{ env.HOME }}/.ssh/config", line: "{{ item }}"}
    for_each: [ServerAliveInterval 60, User pi]
  - name: The Git server
    file_line:
      path: "{{ env.HOME }}/.ssh/config"
      block: |
        Host forge
          User git
  - name: The port of the backup server
    file_line: {path: "{{ env.HOME }}/.ssh/config", line: "  Port 2222", like: Port *, after: Host backup}
  - name: Turn off the sound
    file_line: {path: /boot/firmware/config.txt, line: dtparam=audio=off, like: dtparam=audio=*}
  - name: Hide the splash screen
    file_line: {path: /boot/firmware/config.txt, line: disable_splash=1, like: disable_splash=*}
  - name: Speed up a Pi 4
    file_line: {path: /boot/firmware/config.txt, line: arm_boost=1, after: "[pi4]"}
  - name: The player's volume
    file_line: {path: /opt/player/config.txt, line: volume=3}
