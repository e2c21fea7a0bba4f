name: preflight/linux-desktop
description: Finds the desktop and prepares it for linux-app, linux-browser and linux-screen, which use this action.

inputs:
  username: {type: string, default: "", description: "the account whose desktop is detected; defaults to the one that signs in automatically"}
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: the desktop to set up (x11, gnome, plasma, labwc, sway or cage); defaults to the one detected
  screen: {type: bool, default: false, description: the screen must stay on}
  rotate:
    type: int
    default: 0
    choices: [0, 90, 180, 270]
    description: "the clockwise rotation that is needed: 0, 90, 180 or 270"
  hide_pointer: {type: bool, default: false, description: the pointer must be hidden}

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
      args:
        - -c
        # Prints the kind of desktop, "none", or "refused" and the reason on a second line.
        - |
          [ ! -e /etc/preflight/kiosk/settings ] || { echo labwc-kiosk; exit 0; } # it runs session.sh itself

          refuse() { printf 'refused\n%s\n' "$1"; exit 0; }
          setting() { key=$1; shift; cat "$@" 2>/dev/null | sed -n "s/^ *$key *= *\([^[:space:]]*\).*/\1/p" | tail -n 1; }

          x11=/usr/share/xsessions wayland=/usr/share/wayland-sessions
          folders="$wayland $x11" session= default=
          case $(readlink /etc/systemd/system/display-manager.service) in
            *lightdm*)
              set -- /usr/share/lightdm/lightdm.conf.d/*.conf /etc/lightdm/lightdm.conf.d/*.conf /etc/lightdm/lightdm.conf
              account=$(setting autologin-user "$@") session=$(setting autologin-session "$@")
              default=$(setting user-session "$@") folders="$x11 $wayland" ;;
            *sddm*)
              set -- /etc/sddm.conf.d/* /etc/sddm.conf
              account=$(setting User "$@") session=$(setting Session "$@") default=plasma ;;
            *gdm*) account=$(setting AutomaticLogin /etc/gdm*/*.conf) default="ubuntu gnome" ;;
            *) account=$(sed -n 's/.*--autologin \([^ ]*\).*/\1/p' /etc/systemd/system/getty@tty1.service.d/*.conf 2>/dev/null) ;;
          esac
          account=${ACCOUNT:-$account}
          home=$(getent passwd -- "$account" | cut -d: -f6)
          last=$(setting 'X\{0,1\}Session' "/var/lib/AccountsService/users/$account" "$home/.dmrc")

          find_session() {
            for name in "${session%.desktop}" "$last" $default '*'; do
              for folder in $folders; do
                for file in "$folder"/$name.desktop; do
                  # Debian's default entry for LightDM runs the preferred session manager, if any.
                  [ -f "$file" ] && ! grep -qx Exec=default "$file" && return
                done
              done
            done
            file=
          }
          find_session
          command=$(sed -n 's/^Exec=//p' "${file:-/dev/null}" | head -n 1)
          advice="choose another with session of linux-autologin, or set desktop if the detection is wrong"
          kind=$DESKTOP
          [ -n "$kind" ] || case $file:$command in
            :) kind=none; ! command -v cage >/dev/null || kind=cage ;;
            *:*gnome-session*) kind=gnome ;;
            *:*startplasma*) kind=plasma ;;
            $x11/*:*dwm* | $x11/*:*fluxbox* | $x11/*:*awesome* | $x11/*:*icewm* | $x11/*:*jwm* | $x11/*:*bspwm*)
              refuse "the desktop ${file##*/} does not run /etc/xdg/autostart: $advice" ;;
            $x11/*) kind=x11 ;;
            *:*labwc*) kind=labwc ;;
            *:*sway*) kind=sway ;;
            *:*cage*) kind=cage ;;
            *) refuse "the Wayland desktop ${file##*/} is not supported: $advice" ;;
          esac

          # These read the account's own file instead of the system's.
          expect_in() {
            [ -n "$DESKTOP" ] || [ ! -e "$1" ] || grep -qE "^[^#]*($2|/etc/preflight/session.sh)" "$1" ||
              refuse "$1 replaces the system's file: add the line \"$3\" to it"
          }
          case $kind in
            plasma)
              [ "$SCREEN" != true ] || refuse "cannot keep the screen on under plasma: $advice"
              [ "$ROTATE" = 0 ] || refuse "cannot rotate the display under plasma: $advice"
              [ "$HIDE_POINTER" = false ] || refuse "cannot hide the pointer under plasma: $advice" ;;
            sway) expect_in "$home/.config/sway/config" /etc/sway/config 'include /etc/sway/config.d/*' ;;
            labwc)
              # Raspberry Pi OS reads both files, and the system's runs /etc/xdg/autostart.
              if grep -qs '^[^#]*xdg-autostart' /etc/xdg/labwc/autostart; then kind=labwc-pi
              else expect_in "$home/.config/labwc/autostart" xdg-autostart 'sh /etc/preflight/session.sh &'
              fi ;;
            cage)
              [ -n "$DESKTOP" ] || grep -qs /etc/preflight/session.sh "$file" "$home"/.*profile /etc/profile.d/* ||
                refuse "cage has no autostart: run \"sh /etc/preflight/session.sh\" at sign-in to start it, and set desktop: cage" ;;
          esac
          echo "$kind"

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
      args:
        - -c
        - |
          [ ! -L /etc/systemd/system/display-manager.service ] || exit 0
          account=$(sed -n 's/.*--autologin \([^ ]*\).*/\1/p' /etc/systemd/system/getty@tty1.service.d/*.conf 2>/dev/null | tail -n 1)
          home=$(getent passwd -- "$account" | cut -d: -f6)
          [ -n "$home" ] || exit 0
          # Stay quiet if a session runs, or a login script or a service may start one.
          for socket in /run/user/"$(id -u -- "$account")"/wayland-? /tmp/.X11-unix/X*; do
            [ ! -S "$socket" ] || [ "$(stat -c %U "$socket")" != "$account" ] || exit 0
          done
          grep -rqsE '^[^#]*\b(startx\w*|xinit|labwc|sway|cage|gnome-session|startplasma|preflight/session)\b' \
            "$home"/.*profile "$home"/.*login "$home"/.*shrc "$home/.config/systemd" /etc/profile.d /etc/rc.local /etc/systemd/system && exit
          echo "preflight-missing: desktop_missing: no display manager starts the desktop, so the screen will show" \
            "$account's shell: install one, or use preflight/linux-kiosk" >&2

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
          echo "preflight-missing: pointer_stays_visible: neither unclutter-xfixes nor unclutter is installed, so the pointer stays visible" >&2

  - name: Turn off GNOME's welcome screens
    _check_ahead: true
    when: not screen # linux-screen shows nothing that they could cover
    shell:
      cmd: sh
      # The same script checks and applies; its argument selects which.
      unless:
        - sh
        - -c
        - &welcome |
          mode=$1 schemas=/usr/share/glib-2.0/schemas
          [ -e $schemas/org.gnome.shell.gschema.xml ] || exit 0
          missing() {
            [ ! -e "$1" ] && [ ! -L "$1" ] || return 1
            [ "$mode" = apply ] || { echo "$1 would be created"; exit 1; }
            mkdir -p "${1%/*}" || exit 2
          }
          umask 022

          # The second wizard is Ubuntu's. It arrives with a new release, so mask it beforehand.
          for wizard in first-login upgrade-login; do
            unit=/etc/systemd/user/gnome-initial-setup-$wizard.service
            ! missing $unit || ln -s /dev/null $unit || exit 2
          done
          tour=$schemas/90_preflight.gschema.override
          if missing $tour; then
            printf '%s\n' '[org.gnome.shell]' "welcome-dialog-last-shown-version='999'" >$tour.new &&
              mv $tour.new $tour && glib-compile-schemas $schemas || { rm -f $tour; exit 2; }
          fi
        - sh
        - check
      args: [-c, *welcome, sh, apply]

  - name: Write the session script
    file: {dest: /etc/preflight/session.sh, src: session.sh}

  - name: Write the launcher
    file: {dest: /usr/local/bin/preflight-app, src: preflight-app.sh, mode: "0755"}

  - name: Start it with the compositor
    _check_ahead: true
    when: found.stdout in ['sway', 'labwc']
    file_line:
      path: "{{ '/etc/sway/config.d/preflight.conf' if found.stdout == 'sway' else '/etc/xdg/labwc/autostart' }}"
      create: true
      line: "{{ 'exec sh /etc/preflight/session.sh' if found.stdout == 'sway' else 'sh /etc/preflight/session.sh &' }}"
