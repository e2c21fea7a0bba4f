name: preflight/linux-screen
description: Disables screen blanking, and can rotate the display and hide the mouse pointer.

inputs:
  rotate:
    type: int
    default: 0
    choices: [0, 90, 180, 270]
    description: "rotate the display clockwise by 90, 180 or 270 degrees; 0 keeps the desktop's own setting"
  hide_pointer: {type: bool, default: false, description: "hide the mouse pointer (cursor); on X11, the pointer still appears while a mouse is moving"}
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: "the desktop to set up (x11, gnome, plasma, labwc, sway or cage); by default, the action detects the desktop"

tasks:
  - name: Desktop
    uses: preflight/linux-desktop
    with: {desktop: "{{ desktop }}", screen: true, rotate: "{{ rotate }}", hide_pointer: "{{ hide_pointer }}"}

  - name: Write what keeps the screen on
    file: {dest: /etc/preflight/screen.sh, content_template: screen.sh}

  - name: Do it when a desktop starts
    file:
      dest: /etc/xdg/autostart/preflight-screen.desktop
      content: |
        [Desktop Entry]
        Type=Application
        Name=Screen that stays on
        Exec=/bin/sh /etc/preflight/screen.sh

  # X11 does not rotate touch input with the picture.
  - name: Rotate touch input
    file_line:
      path: /etc/X11/xorg.conf.d/90-preflight-touch.conf
      ensure: "{{ 'present' if rotate else 'absent' }}"
      block: |
        Section "InputClass"
          Identifier "Rotated touch screen"
          MatchIsTouchscreen "on"
          Option "TransformationMatrix" "{{ '0 1 0 -1 0 1' if rotate == 90 else '-1 0 1 0 -1 1' if rotate == 180 else '0 -1 1 1 0 0' }} 0 0 1"
        EndSection

  - name: Never sleep
    file:
      dest: /etc/systemd/sleep.conf.d/preflight.conf
      content: |
        [Sleep]
        AllowSuspend=no
        AllowHibernation=no
        AllowSuspendThenHibernate=no
        AllowHybridSleep=no
