name: preflight/linux-kiosk
description: Shows a page or an app with no desktop behind it, so that visitors cannot leave.

inputs:
  url: {type: string, default: "", description: "the page; leave it out for linux-app"}
  username: {type: string, default: kiosk, description: the account}
  allowed_urls: {default: [], description: "the sites that visitors may open; defaults to all"}
  forget_visitors: {type: bool, default: false, description: clear cookies and storage at the idle return}
  keyboard: {type: bool, default: false, description: show a keyboard when a text field is tapped}
  idle_minutes: {type: int, default: 3, description: as for linux-browser}
  refresh_seconds: {type: int, default: 0, description: as for linux-browser}
  next_urls: {default: [], description: as for linux-browser}
  args: {default: [], description: as for linux-browser}
  rotate: {type: int, default: 0, choices: [0, 90, 180, 270], description: "as for linux-screen; touch turns too"}
  hide_pointer: {type: bool, default: false, description: as for linux-screen}
  state: {type: string, default: present, choices: [present, absent], description: present or absent}

tasks:
  - name: Check the inputs
    when: &present state == 'present'
    assert: {that: item.valid, fail_msg: "{{ item.name }}"}
    for_each:
      - name: username takes only letters, digits and . _ -
        valid: '{{ username is match("[A-Za-z_][A-Za-z0-9._-]*\\Z") }}'
      - name: allowed_urls, next_urls and args are lists, such as [example.org]
        valid: "{{ [allowed_urls, next_urls, args] | select('sequence') | reject('string') | reject('mapping') | length == 3 }}"
      - name: allowed_urls, forget_visitors, refresh_seconds, next_urls and args need url
        valid: "{{ url != '' or not (allowed_urls or forget_visitors or refresh_seconds or next_urls or args) }}"
      - name: url is a web address or a full path, such as https://example.org or /srv/kiosk/index.html
        valid: "{{ url is match('(?i)https?://|file:/') or url is not match('[A-Za-z]+:/') }}"
      - name: forget_visitors needs idle_minutes
        valid: "{{ idle_minutes != 0 or not forget_visitors }}"

  # This is no file, because a check must be able to run it on a bare machine.
  - name: Look at the machine
    when: *present
    read_only: true
    register: machine
    shell: &look
      cmd: sh
      env: {ACCOUNT: "{{ username }}", HAS_PAGE: "{{ url != '' }}"}
      args:
        - -c
        # Prints the account's group and any sound server, or "refused" and the reason.
        - |
          export LC_ALL=C
          refuse() { printf 'refused\n%s\n' "$*"; exit 0; }
          needs() { refuse "linux-kiosk needs $1: use a desktop with linux-autologin, linux-browser and linux-screen instead"; }
          offered() { apt-cache policy "$1" | sed -n 's/^ *Candidate: \([0-9][0-9.]*\).*/\1/p'; }

          [ -d /run/systemd/system ] || needs systemd
          command -v apt-cache >/dev/null || needs "apt, as on Debian 13"
          if [ "$HAS_PAGE" = true ]; then
            case $(. /etc/os-release && echo "$ID"):$(PATH=$PATH:/snap/bin command -v chromium) in
              ubuntu:* | *:/snap/*) needs "a Chromium that is not a snap" ;;
            esac
          fi
          version=$(labwc --version 2>/dev/null | cut -d ' ' -f 2)
          version=${version:-$(offered labwc)}
          # If apt does not know grim either, it has no lists yet, and the second look decides.
          if [ -n "$version" ] || [ -n "$(offered grim)" ]; then
            dpkg --compare-versions "$version" ge 0.8 || needs "labwc 0.8, as on Debian 13, but this system has ${version:-none}"
          fi

          if [ "$(id -u "$ACCOUNT")" = 0 ] || id -Gn "$ACCOUNT" | grep -qE '(^| )(root|sudo|wheel|admin)( |$)' ||
            sudo -nlU "$ACCOUNT" | grep -qE '^ +\(.* ALL$'; then
            refuse "$ACCOUNT is an administrator, so visitors must not get that account: set username to a new name"
          fi 2>/dev/null

          # sudo hides the desktop's variables, so ask our ancestors. Over SSH to this same machine, preflight is not among them.
          ancestors() { [ "${1:-0}" -le 1 ] || { echo "$1"; ancestors "$(sed -n 's/^PPid:\s*//p' "/proc/$1/status")"; }; }
          if ! systemctl -q is-active preflight-kiosk; then
            for pid in $(ancestors $PPID) $(grep -lsxE 'preflight(-tui)?' /proc/[0-9]*/comm | cut -d/ -f3); do
              grep -qszE '^(WAYLAND_DISPLAY=.|DISPLAY=:)' "/proc/$pid/environ" || continue
              refuse "the kiosk would close the desktop in which preflight is running: apply from another computer," \
                "or from a text console (Ctrl+Alt+F3)"
            done
          fi

          id -g "$ACCOUNT" 2>/dev/null || echo "$ACCOUNT"
          ! command -v pulseaudio >/dev/null || echo pulseaudio

  - name: Check that it can be a kiosk
    when: *present
    assert:
      that: machine.stdout_lines[0] != 'refused'
      fail_msg: "{{ machine.stdout_lines[-1] }}"

  - name: Install the session
    when: *present
    tags: [packages]
    system_package:
      packages: >-
        {{ ['labwc', 'xwayland', 'libpam-systemd', 'dbus-user-session', 'kbd', 'procps', 'grim', 'libjpeg-turbo-progs',
        'wlopm', 'wlr-randr', 'fonts-dejavu-core', 'fonts-noto-color-emoji']
        + ([] if 'pulseaudio' in machine.stdout_lines | default([]) else ['pipewire-pulse', 'wireplumber'])
        + (['squeekboard', 'librsvg2-common'] if keyboard else []) }}

  - name: Account
    when: *present
    user: {name: "{{ username }}"}

  - name: Look again
    when: *present
    read_only: true
    register: prepared
    shell: *look

  - name: Check what was installed
    when: *present
    assert:
      that: prepared.stdout_lines[0] != 'refused'
      fail_msg: "{{ prepared.stdout_lines[-1] }}"

  - name: Write the scripts
    when: *present
    for_each: [control.sh, labwc.sh]
    file: {dest: "/etc/preflight/kiosk/{{ item }}", src: "{{ item }}", mode: "0755", owner: root}

  - name: Write the settings
    when: *present
    for_each: [settings, rc.xml]
    file: {dest: "/etc/preflight/kiosk/{{ item }}", content_template: "{{ item }}.j2", mode: "0644", owner: root}

  - name: Write the service
    when: *present
    file: {dest: /etc/systemd/system/preflight-kiosk.service, content_template: service.j2}

  - name: Browser
    when: &has_page state == 'present' and url != ''
    uses: preflight/linux-browser
    with:
      username: "{{ username }}"
      url: "{{ url }}"
      desktop: labwc
      idle_minutes: "{{ idle_minutes }}"
      refresh_seconds: "{{ refresh_seconds }}"
      next_urls: "{{ next_urls }}"
      # Unlike the start page, --app needs a complete address. rc.xml.j2 says why it is there.
      # Despite the policy, a PDF's button would open the print preview, which leads to the printers' settings.
      args: >-
        {{ ['--force-app-mode', '--disable-pinch', '--deny-permission-prompts', '--disable-features=Translate,PdfSaveToDrive',
        '--disable-print-preview', '--ozone-platform=wayland'] + args + (['--app=' ~
        ('file://' if url is match('/') else '' if url is match('(?i)[a-z+-]+:(?![0-9])') else 'http://') ~ url] if keyboard else []) }}

  # Chromium skips a policy that it cannot read, so other accounts do not get this one.
  - name: Lock the browser
    when: *has_page
    file:
      dest: &policy /etc/chromium/policies/managed/preflight-kiosk.json
      content_template: policy.json.j2
      owner: root
      group: "{{ prepared.stdout_lines[0] }}"
      mode: "0640"

  - name: Remove the page
    when: state == 'present' and url == ''
    shell:
      cmd: &control /etc/preflight/kiosk/control.sh
      args: [remove-page]
      unless: [sh, -c, '[ ! -e "$0" ] || { echo "the browser would close"; exit 1; }', *policy]

  - name: Screen
    when: *present
    uses: preflight/linux-screen
    with: {desktop: labwc, rotate: "{{ rotate }}", hide_pointer: "{{ hide_pointer }}"}

  - name: Start the session afresh
    when: *present
    on_change: [Write the scripts, Write the settings, Write the service, Browser, Lock the browser, Screen]
    shell: {cmd: *control, args: [start]}

  - name: Keep it started
    when: *present
    shell:
      cmd: *control
      args: [start]
      unless:
        - sh
        - -c
        - |
          "$0" is-started 2>/dev/null && exit
          ! systemctl -q is-active display-manager ||
            echo "preflight-warning: desktop_will_close: the desktop will close, with any unsaved work: 'state: absent' brings it back" >&2
          echo "the kiosk will take over the screen"
          exit 1
        - *control

  # Before the first apply, a check finds no script to ask.
  - name: Look for other automatic sign-ins
    when: *present
    read_only: true
    shell: {cmd: sh, args: [-c, '[ ! -e "$0" ] || "$0" warn-of-consoles', *control]}

  - name: Give the machine back
    when: state == 'absent'
    shell:
      cmd: *control
      args: [remove]
      unless: [sh, -c, '[ ! -e "$0" ] || { echo "the kiosk would close"; exit 1; }', *control]
