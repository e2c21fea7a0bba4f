name: preflight/linux-autologin
description: Logs an account in automatically when Linux starts (auto-login).

inputs:
  username: {type: string, required: true, description: the account to log in}
  session: {type: string, default: "", description: "the desktop session, for LightDM and SDDM; defaults to the session that was used last"}

tasks:
  - name: Sign {{ username }} in by itself
    shell:
      cmd: sh
      env: {LOGIN_USER: "{{ username }}", LOGIN_SESSION: "{{ session }}"}
      unless: [sh, -c, &login {_inline: steps/sign-in.sh}, sh, look]
      args: [-c, *login, sh, set]

  # Raspberry Pi OS Lite keeps booting to the console after a desktop is installed.
  - name: Start the desktop at boot
    shell:
      cmd: systemctl
      args: [set-default, graphical.target]
      unless:
        - sh
        - -c
        - |
          [ -L /etc/systemd/system/display-manager.service ] || exit 0
          case $(readlink /etc/systemd/system/default.target) in
            *multi-user.target | *runlevel[234].target)
              echo "the machine boots to the console: graphical.target would become its default"
              exit 1 ;;
          esac

  # A later task may still install or change what is missing.
  - name: Check that it can sign in
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {LOGIN_USER: "{{ username }}", LOGIN_SESSION: "{{ session }}"}
      args: [-c, {_inline: steps/can-sign-in.sh}]

  # Raspberry Pi OS signs its administrator in on the first console too, behind the desktop.
  - name: Look for other automatic sign-ins
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {LOGIN_USER: "{{ username }}"}
      args: [-c, {_inline: steps/other-sign-ins.sh}]
