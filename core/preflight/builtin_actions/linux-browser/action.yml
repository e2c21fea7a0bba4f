name: preflight/linux-browser
description: Shows a web page in full screen when an account logs in (autostart).

inputs:
  url: {type: string, required: true, description: the URL of the page to show}
  username: {type: string, default: "", description: "the account that shows the page; defaults to all accounts"}
  browser: {type: string, default: chromium, description: "the browser executable; Firefox also works"}
  package: {type: string, default: chromium, description: "the package to install; leave empty to install nothing"}
  private: {type: bool, default: false, description: "use private mode, which keeps no history or cookies"}
  args: {default: [], description: a list of additional flags for the browser}
  idle_minutes: {type: int, default: 0, description: "return to the start page this many minutes after a visitor's last touch; 0 for never"}
  refresh_seconds: {type: int, default: 0, description: "reload the page after this many seconds, if nobody is using the screen; 0 for never"}
  next_urls: {default: [], description: "a list of additional URLs to cycle through; each refresh shows the next URL"}
  restart: {type: bool, default: false, description: "restart a running browser after a change, so that a new url is shown immediately"}
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: "the desktop to set up (x11, gnome, plasma, labwc, sway or cage); by default, the action detects the desktop"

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
          echo "preflight-missing: browser_missing: there is no account $ACCOUNT: unless a task creates it, check username" >&2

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
          echo "preflight-missing: browser_missing: there is no file $PAGE, so the browser will show an error: check url" >&2

  - name: Check that the running browser can be replaced
    when: restart
    shell:
      cmd: sh
      env: {BROWSER: "{{ browser }}"}
      unless: [sh, -c, &restart {_inline: steps/replace-running.sh}, sh, guard]
      # Only an apply fails, because a check has not installed the package.
      args: [-c, *restart, sh, guard]

  - name: Turn off welcome screens
    _check_ahead: true
    shell:
      cmd: sh
      env: {BROWSER: "{{ browser }}"}
      unless: [sh, -c, &welcome {_inline: steps/browser-welcome.sh}, sh, check]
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
      unless: [sh, -c, &typing {_inline: steps/typing-policy.sh}, sh, check]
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
