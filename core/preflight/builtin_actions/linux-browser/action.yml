name: preflight/linux-browser
description: Shows a web page in full screen as soon as an account is signed in (autostart).

inputs:
  url: {type: string, required: true, description: the address of the page to show}
  username: {type: string, default: "", description: "the account that shows the page; defaults to all accounts"}
  browser: {type: string, default: chromium, description: "the browser executable; Firefox also works"}
  package: {type: string, default: chromium, description: "the package to install; leave empty to install nothing"}
  private: {type: bool, default: false, description: "use private mode, which keeps no history or cookies"}
  args: {default: [], description: a list of further flags for the browser}
  idle_minutes: {type: int, default: 0, description: "the minutes from a visitor's last touch until the page returns; 0 is off"}
  refresh_seconds: {type: int, default: 0, description: "the seconds after which an untouched screen loads its page afresh; 0 is off"}
  next_urls: {default: [], description: "a list of further pages; each refresh takes the next one"}
  restart: {type: bool, default: false, description: "restart a running browser after a change, to show a new url at once"}
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: the desktop to set up (x11, gnome, plasma, labwc, sway or cage); defaults to the one detected

tasks:
  - name: Check the inputs
    assert:
      that: args is sequence and args is not string and args is not mapping
      fail_msg: args is a list, such as [--disable-pinch, --lang=de]

  - name: Check idle_minutes
    when: idle_minutes != 0
    assert:
      that:
        - idle_minutes >= 1 and idle_minutes <= 1440
        - &has_keeper browser is search('chromium[^/]*$') and not private
        - &has_extensions args | map('string') | select('match', '--incognito$|--disable-extensions($|-except)') | list == []
      fail_msg: idle_minutes is from 1 to 1440, and needs Chromium without private, and with its extensions on

  - name: Check refresh_seconds
    when: refresh_seconds != 0
    assert:
      that: [refresh_seconds >= 5, *has_keeper, *has_extensions]
      fail_msg: refresh_seconds is at least 5, and needs Chromium without private, and with its extensions on

  - name: Check next_urls
    when: next_urls != []
    assert:
      that:
        - next_urls is sequence and next_urls is not string and next_urls is not mapping
        - next_urls | reject('string') | list == [] and '' not in next_urls
        - refresh_seconds != 0
      fail_msg: next_urls is a list of addresses, and needs refresh_seconds

  - name: Desktop
    uses: preflight/linux-desktop
    with: {username: "{{ username }}", desktop: "{{ desktop }}"}

  - name: Install {{ package }}
    _check_ahead: true
    when: package != ''
    tags: [packages]
    system_package:
      packages:
        - name: >-
            {{ 'chromium-browser' if package == 'chromium' and facts.os.name == 'ubuntu'
            else 'firefox-esr' if package == 'firefox' and facts.os.name == 'debian'
            else package }}

  # A later task may install it, or it may be only in the account's PATH.
  - name: Look for {{ browser }}
    _check_ahead: true
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {BROWSER: "{{ browser }}"}
      args:
        - -c
        - |
          PATH=$PATH:/snap/bin
          for name in "$BROWSER" "$BROWSER-browser" "$BROWSER-esr" "${BROWSER%-browser}" "${BROWSER%-esr}"; do
            command -v "$name" && exit
          done
          echo "preflight-missing: browser_missing: $BROWSER is not installed, so no page will appear: check browser and package" >&2

  # A later task may create it.
  - name: Look for the account
    _check_ahead: true
    when: username != ''
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {ACCOUNT: "{{ username }}"}
      args:
        - -c
        - |
          id -u -- "$ACCOUNT" 2>/dev/null && exit
          echo "preflight-missing: browser_account_missing: there is no account $ACCOUNT: unless a task creates it, check username" >&2

  # A later task may write it.
  - name: Look for the page
    _check_ahead: true
    when: url is match('(file://)?/[^%]*$')
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {PAGE: "{{ url | regex_replace('^file://|[?#].*', '') }}"}
      args:
        - -c
        - |
          [ ! -e "$PAGE" ] || exit 0
          echo "preflight-missing: browser_page_missing: there is no file $PAGE, so the browser will show an error: check url" >&2

  - name: Check that the running browser can be replaced
    when: restart
    shell:
      cmd: sh
      env: {BROWSER: "{{ browser }}"}
      unless:
        - sh
        - -c
        - &restart |
          command -v pgrep >/dev/null || { echo "restart needs pgrep: install procps" >&2; exit 2; }
          script=/etc/preflight/browser.sh
          # A launcher in a container has a script of its own.
          launchers() {
            for pid in $(pgrep -xf "(/bin/)?sh $script( .*)?"); do
              [ ! "/proc/$pid/root$script" -ef $script ] || echo "$pid"
            done
          }
          # An outdated launcher still has the replaced script open.
          outdated() {
            for pid in $(launchers); do
              ! ls -l "/proc/$pid/fd" 2>/dev/null | grep -qF "$script (deleted)" || echo "$pid"
            done
          }
          # Whether a launcher, which has the account's PATH, can start the new browser.
          installed() (
            PATH=$(tr '\0' '\n' <"/proc/$1/environ" | sed -n 's/^PATH=//p'):$PATH:/snap/bin
            for name in "$BROWSER" "$BROWSER-browser" "$BROWSER-esr" "${BROWSER%-browser}" "${BROWSER%-esr}"; do
              command -v "$name" >/dev/null && exit
            done
          )
          if [ "$1" = guard ]; then
            [ -n "$(outdated)" ] || ! grep -qsxF "browser='$BROWSER'" $script || exit 0
            for pid in $(launchers); do
              installed "$pid" && continue
              echo "$BROWSER is not installed, so the old browser keeps running: check browser and package" >&2
              exit 1
            done
            exit 0
          fi
          if [ "$1" = check ]; then
            [ "$CHANGED" = true ] && running=$(launchers) || running=$(outdated)
            [ -z "$running" ] || { echo "the browser runs with the old settings"; exit 1; }
            exit 0
          fi
          # Tell the launcher that this end is no crash.
          [ -z "$(outdated)" ] || (umask 022 && cat /proc/sys/kernel/random/uuid >/etc/preflight/apps/browser/request)
          for second in $(seq 0 90); do
            running=$(outdated)
            [ -n "$running" ] || exit 0
            case $second in 0) signal=TERM ;; 30 | 60) signal=KILL ;; *) signal=0 ;; esac
            pkill -$signal -P "$(echo $running | tr ' ' ,)"
            sleep 1
          done
          echo "preflight-missing: browser_not_closed: the browser did not exit: restart the machine" >&2
        - sh
        - guard
      # Only an apply fails, because a check has not installed the package.
      args: [-c, *restart, sh, guard]

  - name: Turn off welcome screens
    _check_ahead: true
    shell:
      cmd: sh
      env: {BROWSER: "{{ browser }}"}
      # The same script checks and applies; its argument selects which.
      unless:
        - sh
        - -c
        - &welcome |
          mode=$1
          missing() {
            [ ! -e "$1" ] && [ ! -L "$1" ] || return 1
            [ "$mode" = apply ] || { echo "$1 would be created"; exit 1; }
            mkdir -p "${1%/*}" || exit 2
          }
          write() { printf '%s\n' "$2" >"$1.new" && mv "$1.new" "$1" || exit 2; }
          umask 022

          policies=/etc/firefox/policies/policies.json
          start='{"policies": {
            "OverrideFirstRunPage": "", "OverridePostUpdatePage": "", "DontCheckDefaultBrowser": true,
            "DisableTelemetry": true, "SkipTermsOfUse": true, "UserMessaging": {"SkipOnboarding": true}'
          with_autoplay=$(printf '%s,\n  %s' "$start" '"Permissions": {"Autoplay": {"Default": "allow-audio-video"}}')
          # Earlier releases wrote the file with fewer policies. Any other content is the user's.
          outdated() {
            [ ! -L $policies ] || return 1
            case $(cat $policies) in "$(printf '%s\n}}' "$start")" | "$(printf '%s\n}}' "$with_autoplay")") ;; *) return 1 ;; esac
            [ "$mode" = apply ] || { echo "$policies would get the newer policies"; exit 1; }
          }
          case $BROWSER in
            *firefox*)
              folders=
              if missing $policies || outdated; then write $policies "$(printf '%s,\n  "TranslateEnabled": false\n}}' "$with_autoplay")"; fi ;;
            *edge*) folders=/etc/opt/edge ;;
            *chrome*) folders=/etc/opt/chrome ;;
            *) folders='/etc/chromium /etc/chromium-browser' ;; # Ubuntu's snap reads the second
          esac
          [ ! -e /etc/preflight/kiosk/settings ] || folders= # linux-kiosk has a policy for its account alone
          for folder in $folders; do
            file=$folder/policies/managed/preflight.json
            if missing $file; then write $file '{"TranslateEnabled": false}'; fi
          done
        - sh
        - check
      args: [-c, *welcome, sh, apply]

  # Chromium skips a policy that it cannot read, so the file's group limits it to the account.
  - name: Set whether the browser remembers what was typed
    _check_ahead: true
    shell:
      cmd: sh
      env:
        ACCOUNT: "{{ username }}"
        IDLE_MINUTES: "{{ idle_minutes }}"
        # Without the blocklist, a password that was saved earlier is still filled in.
        POLICY: >-
          {"AutofillAddressEnabled": false, "AutofillCreditCardEnabled": false,
          "PasswordManagerEnabled": false, "PasswordManagerBlocklist": ["*"]}
      unless:
        - sh
        - -c
        - &typing |
          file=/etc/chromium/policies/managed/preflight-idle.json
          if [ "$IDLE_MINUTES" = 0 ]; then
            if [ "$1" = apply ]; then rm -f $file; elif [ -e $file ]; then echo "$file would be removed"; exit 1; fi
            exit
          fi
          group=0 mode=644
          [ -z "$ACCOUNT" ] || group=$(id -g -- "$ACCOUNT" 2>/dev/null) mode=640
          if [ "$1" = check ]; then
            [ "$(stat -c '%g %a' $file 2>&1) $(cat $file 2>&1)" = "$group $mode $POLICY" ] || { echo "$file would be written"; exit 1; }
          elif [ -n "$group" ]; then # otherwise a later task creates the account, and the next apply does this
            install -D -g "$group" -m $mode /dev/null $file && printf '%s\n' "$POLICY" >$file
          fi
        - sh
        - check
      args: [-c, *typing, sh, apply]

  # With its file as an argument, the browser restarts when that file's build is swapped.
  - name: Make it an app
    file:
      dest: /etc/preflight/apps/browser/settings
      content: |
        account={{ username | quote }}
        set -- /bin/sh /etc/preflight/browser.sh show{{ ' ' ~ url | quote if url is match('(file://)?/') else '' }}

  # Every apply writes to this file, and its login may not be root.
  - name: Let a repair clear the browser's crashes
    shell:
      cmd: install
      args: [-m, "666", /dev/null, /etc/preflight/changed]
      creates: /etc/preflight/changed

  - name: Install the extension that keeps the page
    when: *has_keeper
    register: extension
    for_each: [keeper.js, touches.js, waiting.html, waiting.js, host.sh, name-worker.sh]
    file:
      dest: /etc/preflight/page-keeper/{{ item }}
      src: page-keeper/{{ item }}
      mode: "{{ '0755' if item == 'host.sh' else '0644' }}"

  - name: Describe the extension
    when: *has_keeper
    register: manifest
    file:
      dest: /etc/preflight/page-keeper/manifest.in.json
      content_template: page-keeper/manifest.json.j2

  - name: Make Chromium take this version of the extension
    _check_ahead: true
    when: *has_keeper
    shell:
      cmd: sh
      args: [/etc/preflight/page-keeper/name-worker.sh, apply]
      env: {CHANGED: "{{ extension.changed or manifest.changed }}"} # a check has not written the new files
      unless: [sh, -c, '[ "$CHANGED" != true ] && sh /etc/preflight/page-keeper/name-worker.sh check']

  # The extension's ID in this file follows from the public key in its manifest.
  - name: Let the extension report to the launcher
    when: *has_keeper
    file:
      dest: /etc/chromium/native-messaging-hosts/preflight.page_keeper.json
      src: native-host.json
      mode: "0644"

  - name: Write how the browser is started
    register: settings
    file:
      dest: /etc/preflight/browser.sh
      content_template: browser.sh

  - name: Start it with the desktop
    file:
      dest: /etc/xdg/autostart/preflight-browser.desktop
      content: |
        [Desktop Entry]
        Type=Application
        Name=Browser that fills the screen
        Exec=/bin/sh /etc/preflight/browser.sh

  - name: Restart the browser
    when: restart
    shell:
      cmd: sh
      env: {CHANGED: "{{ settings.changed }}"}
      unless: [sh, -c, *restart, sh, check]
      args: [-c, *restart, sh, apply]

  - name: Start a stopped browser
    _check_ahead: true
    shell:
      cmd: /usr/local/bin/preflight-app
      args: [start, browser]
      unless: [test, "!", -e, /etc/preflight/apps/browser/stopped]
