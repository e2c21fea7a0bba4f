name: preflight/linux-desktop
description: Finds the desktop and prepares it for linux-app, linux-browser and linux-screen, which use this action.

inputs:
  username: {type: string, default: "", description: "the account whose desktop is detected; defaults to the account that logs in automatically"}
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: the desktop to set up (x11, gnome, plasma, labwc, sway or cage); defaults to the detected desktop
  screen: {type: bool, default: false, description: whether the calling action disables screen blanking}
  rotate:
    type: int
    default: 0
    choices: [0, 90, 180, 270]
    description: "the clockwise rotation that is needed: 0, 90, 180 or 270"
  hide_pointer: {type: bool, default: false, description: whether the calling action hides the mouse pointer}

tasks:
  - name: Find the desktop
    _check_ahead: true
    read_only: true
    register: found
    shell:
      cmd: sh
      env:
        ACCOUNT: "{{ username }}"
        DESKTOP: "{{ desktop }}"
        SCREEN: "{{ screen }}"
        ROTATE: "{{ rotate }}"
        HIDE_POINTER: "{{ hide_pointer }}"
      args: [-c, {_inline: steps/find-desktop.sh}]

  - name: Check that it is supported
    _check_ahead: true
    assert:
      that: found.stdout_lines[0] != 'refused'
      fail_msg: "{{ found.stdout_lines[-1] }}"

  # The desktop may be installed later, or started in a way that cannot be detected.
  - name: Check that there is one
    _check_ahead: true
    when: found.stdout == 'none'
    read_only: true
    ignore_errors: true
    shell:
      script: 'echo "preflight-missing: desktop_missing: no desktop is installed, so the screen will show a login or a shell: use preflight/linux-kiosk" >&2'

  - name: Look for the chosen desktop
    _check_ahead: true
    when: desktop != ''
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env:
        DESKTOP: "{{ desktop }}"
        PROGRAM: "{{ {'x11': 'Xorg', 'gnome': 'gnome-shell', 'plasma': 'plasmashell'}.get(desktop, desktop) }}"
      args:
        - -c
        - |
          command -v "$PROGRAM" && exit
          echo "preflight-missing: desktop_missing: $PROGRAM is not installed, so nothing will appear on the screen: check desktop: $DESKTOP" >&2

  - name: Look for what starts it
    _check_ahead: true
    when: [found.stdout is defined, "found.stdout not in ['none', 'labwc-kiosk']"]
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      args: [-c, {_inline: steps/find-starter.sh}]

  - name: Install the display tools
    _check_ahead: true
    when:
      - screen and facts.os.package_manager
      - found.stdout is defined # --tags can skip the detection
      - found.stdout == 'x11' or rotate and found.stdout not in ['none', 'sway']
    tags: [packages]
    system_package:
      packages: >-
        {{ ['gjs'] if found.stdout == 'gnome' else ['wlr-randr'] if found.stdout != 'x11' else
        (['xset', 'xrandr'] if facts.os.package_manager == 'dnf' else ['x11-xserver-utils'])
        + (['unclutter-xfixes'] if hide_pointer else []) }}

  - name: Look for unclutter
    _check_ahead: true
    when: [hide_pointer, found.stdout is defined, found.stdout == 'x11']
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      args:
        - -c
        - |
          command -v unclutter-xfixes || command -v unclutter && exit
          echo "preflight-missing: kiosk_extras_missing: neither unclutter-xfixes nor unclutter is installed, so the pointer stays visible" >&2

  - name: Turn off GNOME's welcome screens
    _check_ahead: true
    when: not screen # linux-screen shows nothing that they could cover
    shell:
      cmd: sh
      unless: [sh, -c, &welcome {_inline: steps/gnome-welcome.sh}, sh, check]
      args: [-c, *welcome, sh, apply]

  # Once GNOME has started, this script closes the overview and rotates the display. Only the
  # journal tells when GNOME is ready, so these steps come a minute later if the account cannot read
  # its journal, as with Storage=volatile.
  - name: Write the session script
    file: {dest: /etc/preflight/session.sh, src: session.sh}

  # Some of the launcher's rules:
  # - A new app joins the account's running desktop. It takes the display's variables from a process
  #   of the account, or from an earlier app of the same session. With neither, the app starts at
  #   the next login.
  # - A few tools that load an X11 or Wayland library but show nothing, such as unclutter and xset,
  #   do not count as a window.
  # - To close an app, each topmost program gets one SIGTERM, and its children get theirs after it
  #   has exited.
  # - After a failed update, "preflight-app restart" and a reboot keep the old build's settings,
  #   whereas "preflight-app start" takes the new ones.
  - name: Write the launcher
    file: {dest: /usr/local/bin/preflight-app, content: {_inline: preflight-app/*.sh}, mode: "0755"}

  - name: Start it with the compositor
    _check_ahead: true
    when: found.stdout in ['sway', 'labwc']
    file_line:
      path: "{{ '/etc/sway/config.d/preflight.conf' if found.stdout == 'sway' else '/etc/xdg/labwc/autostart' }}"
      create: true
      line: "{{ 'exec sh /etc/preflight/session.sh' if found.stdout == 'sway' else 'sh /etc/preflight/session.sh &' }}"
