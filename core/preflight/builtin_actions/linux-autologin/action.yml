name: preflight/linux-autologin
description: Signs an account in automatically when Linux starts.

inputs:
  username: {type: string, required: true, description: the account to sign in}
  session: {type: string, default: "", description: "the desktop session, for LightDM and SDDM; defaults to the last one used"}

tasks:
  - name: Sign {{ username }} in by itself
    shell:
      cmd: sh
      env: {LOGIN_USER: "{{ username }}", LOGIN_SESSION: "{{ session }}"}
      # The same script checks ("look") and applies ("set"). Saved reviews include a digest of its
      # text, so editing it invalidates them.
      unless:
        - sh
        - -c
        - &login |
          fail() { echo "$1" >&2; exit 2; }
          case $LOGIN_USER$LOGIN_SESSION in *[!A-Za-z0-9._@+-]*) fail "an account has letters, digits and . _ @ + - alone, and so has a desktop" ;; esac

          # Each of them reads its main file last. Without any of them it is the first console.
          manager=$(readlink /etc/systemd/system/display-manager.service)
          session=
          case ${manager##*/} in
            lightdm.service)
              file=/etc/lightdm/lightdm.conf section='[Seat:*]'
              lines="autologin-user=$LOGIN_USER
          autologin-user-timeout=0"
              [ -z "$LOGIN_SESSION" ] || session="autologin-session=$LOGIN_SESSION" ;;
            sddm.service)
              file=/etc/sddm.conf section='[Autologin]'
              lines="User=$LOGIN_USER"
              # SDDM has no default session: without this or an earlier login, it signs nobody in.
              if [ -z "$LOGIN_SESSION" ] && ! grep -qs '^ *Session *= *[^ ]' $file /etc/sddm.conf.d/* /var/lib/sddm/state.conf; then
                names=$(ls /usr/share/xsessions /usr/share/wayland-sessions 2>/dev/null | sed -n 's/\.desktop$//p' | sort -u)
                LOGIN_SESSION=$(echo "$names" | grep -x plasma || echo "$names")
                [ "$(echo "$LOGIN_SESSION" | wc -l)" = 1 ] || fail "SDDM needs a session: set it to one of $(echo $names)"
              fi
              [ -z "$LOGIN_SESSION" ] || session="Session=$LOGIN_SESSION" ;;
            gdm.service | gdm3.service)
              file=/etc/gdm3/custom.conf
              for one in /etc/gdm3/daemon.conf /etc/gdm/custom.conf; do [ ! -e "$one" ] || file=$one; done
              section='[daemon]'
              lines="AutomaticLoginEnable=true
          AutomaticLogin=$LOGIN_USER" ;;
            '')
              file=/etc/systemd/system/getty@tty1.service.d/autologin.conf section='[Service]'
              lines="ExecStart=
          ExecStart=-/sbin/agetty --autologin $LOGIN_USER --noclear %I \$TERM" ;;
            *) fail "${manager##*/} is no display manager that this knows" ;;
          esac

          # The file with those lines at the top of their section, and all else as it is.
          want() {
            [ ! -e "$file" ] || cat "$file"
          }
          wanted=$(want | section=$section lines="$lines${session:+
          }$session" awk '
            BEGIN {
              count = split(ENVIRON["lines"], line, "\n")
              for (i = 1; i <= count; i++) { split(line[i], half, "="); own[half[1]] = 1 }
            }
            function add() { for (i = 1; i <= count && !added; i++) print line[i]; added = 1 }
            { text = $0; gsub(/^[ \t]+|[ \t\r]+$/, "", text) }
            text ~ /^\[/ { inside = text == ENVIRON["section"]; print; if (inside) add(); next }
            { key = text; sub(/[ \t]*=.*/, "", key) }
            !(inside && key in own) { print }
            END { if (!added) { print ENVIRON["section"]; add() } }
          ')
          if [ "$1" != set ]; then
            [ "$wanted" != "$(want)" ] || { echo "$file enables autologin"; exit 0; }
            echo "$file: $LOGIN_USER is to be signed in"
            exit 1
          fi
          id -- "$LOGIN_USER" >/dev/null || exit 2
          mkdir -p "${file%/*}" || exit 2
          [ ! -e "$file" ] || cp -p "$file" "$file.new" || exit 2
          printf '%s\n' "$wanted" >"$file.new" && mv "$file.new" "$file" || exit 2
          [ -n "$manager" ] || systemctl daemon-reload
          echo "$file enables autologin"
        - sh
        - look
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
      args:
        - -c
        - |
          advise() { printf 'preflight-missing: autologin_may_fail: %s\n' "$1" >&2; exit 0; }
          manager=$(readlink /etc/systemd/system/display-manager.service)
          manager=${manager##*/}
          manager=${manager%.service}

          if [ -z "$manager" ]; then
            case $(getent passwd -- "$LOGIN_USER") in */nologin | */false)
              advise "$LOGIN_USER has no login shell, so the console cannot sign it in: set shell with the user module" ;;
            esac
          elif [ "$LOGIN_USER" = root ] && grep -qs '^[^#]*user != root' "/etc/pam.d/${manager%3}-autologin"; then
            advise "$manager does not sign root in: use another account"
          fi

          [ -n "$LOGIN_SESSION" ] || exit 0
          case $manager in
            lightdm) ;;
            sddm) LOGIN_SESSION=${LOGIN_SESSION%.desktop} ;;
            *) advise "session has no effect with ${manager:-a console login}, only with LightDM and SDDM" ;;
          esac
          names=$(ls /usr/share/xsessions /usr/share/wayland-sessions /usr/share/lightdm/sessions \
            /usr/local/share/xsessions /usr/local/share/wayland-sessions 2>/dev/null | sed -n 's/\.desktop$//p' | sort -u)
          echo "$names" | grep -qxF -e "$LOGIN_SESSION" ||
            advise "the session $LOGIN_SESSION is not installed, so nobody will be signed in; installed: $(echo ${names:-none})"

  # Raspberry Pi OS signs its administrator in on the first console too, behind the desktop.
  - name: Look for other automatic sign-ins
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {LOGIN_USER: "{{ username }}"}
      args:
        - -c
        - |
          export LC_ALL=C
          units=/etc/systemd/system
          cd $units 2>/dev/null || exit 0
          # In a check, the first task has not yet written this file.
          [ -L display-manager.service ] && ours= || ours=getty@tty1.service.d/autologin.conf

          # Print the files of a unit in the order in which systemd reads them.
          files_of() {
            template=${1%%@*}@.service
            case $(readlink -f "getty.target.wants/$1") in $units/*) echo "getty.target.wants/$1" ;; esac
            printf '%s\n' "$template" "$1"
            { ls "$template.d"; ls "$1.d"; echo autologin.conf; } 2>/dev/null | grep '\.conf$' | sort -u |
              while read -r name; do
                if [ -e "$1.d/$name" ] || [ "$1.d/$name" = "$ours" ]; then echo "$1.d/$name"; else echo "$template.d/$name"; fi
              done
          }
          # Print the account that the unit's last ExecStart signs in, if any, and that line's file.
          sign_in_of() {
            files_of "$1" | while read -r file; do
              [ "$file" != "$ours" ] || { echo; continue; }
              command=$(sed -e :a -e '/^[^#;].*\\$/{N;s/\\\n/ /;ba' -e '}' "$file" 2>/dev/null | grep '^\s*ExecStart\s*=') || continue
              account=$(printf '%s\n' "$command" | tr -d "\"'" | sed -nE '$s/.*\s(--autologin[= ]|-a)\s*(\S+).*/\2/p')
              echo "${account:+$account $file}"
            done | tail -n 1
          }

          ls . getty.target.wants 2>/dev/null | sed -nE 's/^((.*getty|autovt)(@.*)?\.service)(\.d)?$/\1/p' | sort -u |
            while read -r unit; do
              [ "$unit" -ef /dev/null ] || sign_in_of "$unit"
            done | sort -u | while read -r account file; do
              [ "${account:-$LOGIN_USER}" != "$LOGIN_USER" ] || continue
              echo "preflight-warning: console_signed_in: $account still signs in automatically on a console, so anyone at" \
                "the machine can use that shell: add the task 'file: {dest: $units/$file, ensure: absent}' before this one," \
                "and reboot" >&2
            done
