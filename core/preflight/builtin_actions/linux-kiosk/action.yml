name: preflight/linux-kiosk
description: Shows a web page, videos or an app with no desktop behind it, so that visitors cannot leave.

inputs:
  url: {type: string, default: "", description: "the URL of the page to show; to show your own app, set neither url nor a folder"}
  site_folder: {type: string, default: "", description: "a folder on the controller that contains an index.html, to show as a website"}
  media_folder: {default: "", description: "a folder of videos and images on the controller, or a list of such folders, to play in a loop"}
  slideshow: {type: bool, default: false, description: "with media_folder, also show PDFs. To schedule a file, put its dates or its duration in square brackets in its name"}
  screen_hours: {default: [], description: "the hours during which the display and the sound are on, such as ['tue-sun 09:30-18:00']; defaults to always"}
  username: {type: string, default: kiosk, description: "the account that runs the kiosk; it is created if it is missing"}
  allowed_urls: {default: [], description: "the sites that visitors may open in addition to the site of the start page; by default, all sites are allowed"}
  forget_visitors:
    type: bool
    default: false
    description: "clear a visitor's logins, storage, cache and clipboard when the kiosk returns to the start page"
  keyboard: {type: bool, default: false, description: show an on-screen keyboard when a visitor taps a text field}
  idle_minutes: {type: int, default: 3, description: "return to the start page this many minutes after a visitor's last touch; 0 for never"}
  refresh_seconds: {type: int, default: 0, description: "reload the page after this many seconds, if nobody is using the screen; 0 for never"}
  next_urls: {default: [], description: "a list of additional URLs to cycle through; each refresh shows the next URL"}
  args: {default: [], description: "a list of additional flags for Chromium, or for mpv if media_folder is set"}
  rotate: {type: int, default: 0, choices: [0, 90, 180, 270], description: "rotate the display and the touch input clockwise by 0, 90, 180 or 270 degrees"}
  hide_pointer: {type: bool, default: false, description: make the mouse pointer invisible}
  resolution: {type: string, default: "", description: "the screen's resolution before any rotation, such as 1920x1080; if empty, the action does not set it"}
  sound_output: {type: string, default: "", description: "the audio output: hdmi, jack, usb, or the name of a specific output; if empty, the action does not set it"}
  volume: {default: "", description: "the volume in percent, from 0 to 100; if empty, the action does not set it"}
  state: {type: string, default: present, choices: [present, absent], description: "present, or absent to remove the kiosk from the screen"}

tasks:
  # --- Whatever can be refused comes first, while the screen still shows what it did.

  - name: Check the inputs
    when: &present state == 'present'
    assert: {that: item.valid, fail_msg: "{{ item.name }}"}
    # The rules are in kiosk/inputs.py.
    for_each: >-
      {{ {'url': url, 'site_folder': site_folder, 'media_folder': media_folder, 'screen_hours': screen_hours,
      'username': username, 'allowed_urls': allowed_urls, 'forget_visitors': forget_visitors, 'idle_minutes': idle_minutes,
      'refresh_seconds': refresh_seconds, 'next_urls': next_urls, 'args': args,
      'resolution': resolution, 'sound_output': sound_output, 'volume': volume} | _kiosk_checks }}

  # This script is not installed, because a check must be able to run it on a bare machine.
  - name: Look at the machine
    _check_ahead: true
    when: *present
    read_only: true
    register: machine
    shell: &look
      cmd: sh
      env:
        ACCOUNT: "{{ username }}"
        HAS_PAGE: "{{ url ~ site_folder != '' }}"
        # With either flag, Chromium loads a file's module scripts.
        PAGE_FILE: >-
          {{ url | regex_replace('^file://|[?#].*', '') if url is match('(file://)?/')
          and args | join(' ') is not search('--allow-file-access-from-files|--disable-web-security') else '' }}
        PREFLIGHT_GUARDS: kiosk_page_needs_server
        SLIDESHOW: "{{ slideshow }}"
        APP: &app "{{ 'player' if media_folder else 'kiosk-site' if site_folder else '' }}"
      args: [-c, {_inline: steps/look.sh}]

  - name: Check that it can be a kiosk
    _check_ahead: true
    when: *present
    assert:
      that: machine.stdout_lines[0] != 'refused'
      fail_msg: "{{ machine.stdout_lines[-1] }}"

  # The user must apply their own app's task with 'state: absent', and then delete that task before they set the folder.
  - name: Check that the app's name is free
    _check_ahead: true
    when: &has_folder state == 'present' and site_folder ~ media_folder != ''
    assert:
      that: "'name-taken' not in machine.stdout_lines"
      fail_msg: >-
        the kiosk would replace your own app {{ 'player' if media_folder else 'kiosk-site' }}:
        first remove that, with 'state: absent' in its linux-app task

  # An address such as staff:password@host has the scheme "staff", so its login is not recognised.
  - name: Say what will happen
    _check_ahead: true
    when: [*present, "'no-kiosk-yet' in machine.stdout_lines"]
    debug:
      msg: >-
        the kiosk will take over the screen, and {{
        'play the folder ' ~ media_folder if media_folder and media_folder is string
        else 'play the folders ' ~ media_folder | join(', ') if media_folder
        else 'show the website in ' ~ site_folder if site_folder
        else 'show only your own app, as it has no url or folder' if not url
        else 'show ' ~ (url | _address).without_login if (url | _address).scheme in ['http', 'https', 'file']
        else 'show its url' }}

  # GNOME suspends after 15 minutes, even during an upload. This file ends with the next boot, so a machine
  # that never becomes a kiosk sleeps again. The step "Screen" writes the one that lasts.
  - name: Stay awake
    when: [*present, "'no-kiosk-yet' in machine.stdout_lines"]
    file:
      dest: /run/systemd/sleep.conf.d/preflight.conf
      content: |
        [Sleep]
        AllowSuspend=no
        AllowHibernation=no

  - name: Install the session
    _check_ahead: true
    when: *present
    tags: [packages]
    register: session
    system_package:
      packages: >-
        {{ ['labwc', 'xwayland', 'libpam-systemd', 'dbus-user-session', 'kbd', 'procps', 'grim', 'libjpeg-turbo-progs',
        'wlopm', 'wlr-randr', 'fonts-dejavu-core', 'fonts-noto-color-emoji']
        + ([] if 'pulseaudio' in machine.stdout_lines | default([]) else ['pipewire-pulse', 'wireplumber'])
        + (['squeekboard', 'librsvg2-common'] if keyboard else [])
        + (['mpv'] if media_folder else ['apache2-bin', 'media-types'] if site_folder else []) }}

  # A kiosk works without these, and may have no network.
  # While they are missing, every dry run lists them as a change. Without poppler, everything but PDFs still plays.
  # A machine with PulseAudio does not get pipewire-alsa, because installing that package would remove PulseAudio.
  - name: Install fonts and drivers
    _check_ahead: true
    when: [*present, "machine.stdout_lines | default([]) | select('match', 'lacks ') | length > 0"]
    tags: [packages]
    ignore_errors: true
    register: extras
    system_package:
      packages: &extras "{{ machine.stdout_lines | select('match', 'lacks ') | map('replace', 'lacks ', '') | list }}"

  - name: Warn of missing fonts and drivers
    _check_ahead: true
    when: [*present, extras.failed]
    tags: [packages]
    read_only: true
    shell:
      args: *extras
      script: >-
        echo "preflight-warning: kiosk_extras_missing: the kiosk runs without $*:
        apply again when the machine can reach its package sources" >&2

  # A Raspberry Pi decodes films in hardware only for the group video.
  - name: Account
    _check_ahead: true
    when: *present
    register: account
    user: {name: "{{ username }}", groups: "{{ ['video'] if media_folder else [] }}"}

  # Without a change since the first look, the later steps use that one.
  - name: Look again
    _check_ahead: true
    when: &is_prepared [*present, account.changed or session.changed or extras.changed or extras.failed]
    read_only: true
    register: prepared
    shell: *look

  - name: Check what was installed
    _check_ahead: true
    when: *is_prepared
    assert:
      that: prepared.stdout_lines[0] != 'refused'
      fail_msg: "{{ prepared.stdout_lines[-1] }}"

  - name: Check that the folder can be shown
    _check_ahead: true
    when: *has_folder
    assert:
      that: "'program-missing' not in prepared.stdout_lines | default(machine.stdout_lines)"
      fail_msg: >-
        {{ 'media_folder needs the package mpv' if media_folder else 'site_folder needs the packages apache2-bin and media-types' }}:
        install what is missing, or apply without --skip-tags packages

  # --- A folder is uploaded while the old content shows. Its app is closed only for the swap.

  # Nothing reads this copy. The task is here because it fails without its source, also in a bundle.
  - name: Check that site_folder has an index.html
    when: &has_site state == 'present' and site_folder != ''
    file: {src: "{{ site_folder }}/index.html", dest: /var/lib/preflight-kiosk/first-index.html, create_only: true, show_diff: false}

  # After a change, the browser's extension removes the site's service workers and Cache Storage, and loads the page again.
  # A site that has neither is loaded only once, unless its page responds too slowly for the extension to find that out.
  - name: Copy site_folder
    when: *has_site
    ignore_warnings: [app_unknown] # it is set up below
    sync: {src: "{{ site_folder }}", dest: /var/lib/preflight-kiosk/site, app: browser, build: true}

  - name: Copy media_folder
    when: state == 'present' and media_folder != ''
    ignore_warnings: [app_unknown, app_edits_saved] # a film that was copied by hand just moves aside
    # By this dest, sync knows to try the files: see kiosk/__init__.py.
    sync:
      src: "{{ media_folder }}"
      dest: /var/lib/preflight-kiosk/media
      # Litter. Unlike other excluded files, it is deleted on the target.
      exclude: [
        "*Thumbs.db", "Thumbs.db:*", desktop.ini, "*Zone.Identifier", # Windows
        .DS_Store, "._*", .AppleDouble/, .TemporaryItems/, .Trashes/, ".smbdelete*", # macOS
        .directory, ".Trash-*/", # Linux
        "~$*", ".~lock.*", # the locks of Office and LibreOffice
        # Their temporary files. Not every *.tmp, since a film or folder of that name plays.
        "~*.tmp", "ppt[0-9a-f]*.tmp", "mso[0-9a-f]*.tmp", "lu[0-9]*.tmp",
        "[0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f][0-9a-f]*.tmp",
        "#recycle/", "@eaDir/", "@Recycle/", ".@__thumb/", # Synology and QNAP
      ]
      app: player
      delete: true
      backup: true

  # --- The session, and what runs in it.

  - name: Write the scripts
    when: *present
    for_each: [control.sh, labwc.sh, outputs.sh, system.sh]
    file: {dest: "/etc/preflight/kiosk/{{ item }}", src: "{{ item }}", mode: "0755", owner: root}

  - name: Write the settings
    when: *present
    for_each: [settings, rc.xml]
    file: {dest: "/etc/preflight/kiosk/{{ item }}", content_template: "{{ item }}.j2", mode: "0644", owner: root}

  - name: Write the logins
    when: *present
    file:
      dest: /etc/preflight/kiosk/logins.json
      content: |
        {{ (url | _kiosk_pages(next_urls, args)).logins | to_json }}
      mode: "0400"
      owner: "{{ username }}"

  - name: Write the service
    when: *present
    file: {dest: /etc/systemd/system/preflight-kiosk.service, content_template: service.j2}

  - name: Hours
    uses: preflight/linux-hours
    with: {screen_hours: "{{ screen_hours }}", state: "{{ state }}"}

  # pdf.lua keeps up to 32 MB of rendered pages in memory, and renders any other pages again in each loop.
  # While the player loads the next file, small text in a large image looks jagged.
  - name: Write how the folder is shown
    when: *has_folder
    for_each: "{{ ['frames.lua', 'pdf.lua', 'picture.lua', 'slide_names.lua', 'slideshow.lua', 'player.lua', 'player.sh'] if media_folder else ['server.conf', 'any-case.sh'] }}"
    file:
      dest: /etc/preflight/kiosk/{{ item }}
      src: "{{ item }}"
      mode: "{{ '0755' if item == 'player.sh' else '0644' }}"
      owner: root

  # player.lua explains the player's probe.
  - name: Player or server
    when: *has_folder
    uses: preflight/linux-app
    with:
      name: *app
      username: "{{ username }}"
      folder: /var/lib/preflight-kiosk/{{ 'media' if media_folder else 'site' }}
      command: "{{ '/etc/preflight/kiosk/player.sh' if media_folder else '/usr/sbin/apache2' }}"
      args: "{{ args if media_folder else ['-DFOREGROUND', '-f', '/etc/preflight/kiosk/server.conf'] }}"
      probe: "{{ ['sh', '-c', 'rm $XDG_RUNTIME_DIR/preflight-playing'] if media_folder else 'http://127.0.0.1:28417/' }}"
      desktop: labwc

  # The lockdown also keeps Chromium's warning about a wrong clock from opening the clock settings.
  # This comes first, so that a cancel leaves no browser without it.
  # Chromium skips a policy that it cannot read, so other accounts do not get this one.
  - name: Lock the browser
    when: &has_page state == 'present' and url ~ site_folder != ''
    file:
      dest: &policy /etc/chromium/policies/managed/preflight-kiosk.json
      content_template: policy.json.j2
      owner: root
      group: "{{ prepared.stdout_lines | default(machine.stdout_lines) | first }}"
      mode: "0640"

  - name: Browser
    when: *has_page
    uses: preflight/linux-browser
    with:
      username: "{{ username }}"
      url: "{{ (url | _kiosk_pages(next_urls, args)).url }}"
      desktop: labwc
      idle_minutes: "{{ idle_minutes }}"
      refresh_seconds: "{{ refresh_seconds }}"
      next_urls: "{{ (url | _kiosk_pages(next_urls, args)).next_urls }}"
      # Unlike the start page, --app needs a complete address. rc.xml.j2 says why it is there.
      # Despite the policy, a PDF's button would open the print preview, which leads to the printers' settings.
      args: >-
        {{ ['--force-app-mode', '--disable-pinch', '--deny-permission-prompts', '--disable-features=Translate,PdfSaveToDrive',
        '--disable-print-preview', '--ozone-platform=wayland'] + args
        + (['--preflight-logins'] if (url | _kiosk_pages(next_urls, args)).logins else [])
        + (['--app=' ~ ((url | _kiosk_pages(next_urls, args)).url | _address).url] if keyboard else []) }}

  # No program reads these two files, so they restart nothing. Their diffs let a report name an edit.
  - name: Note the inputs
    when: *present
    file: {dest: /etc/preflight/kiosk/inputs.json, content_template: inputs.json.j2, mode: "0600", owner: root, show_diff: true}

  # This diff is hidden. It only tells an edit of the list from other changes of the policy.
  - name: Note all of allowed_urls
    when: *present
    file:
      dest: /etc/preflight/kiosk/allowed-urls.json
      ensure: "{{ 'present' if allowed_urls else 'absent' }}"
      content: |
        {{ allowed_urls | to_json }}
      mode: "0600"
      owner: root

  - name: Remove the page
    _check_ahead: true
    when: state == 'present' and url ~ site_folder == ''
    shell:
      cmd: &control /etc/preflight/kiosk/control.sh
      args: [remove-page]
      unless: [sh, -c, '[ ! -e "$0" ] || { echo "the browser would close"; exit 1; }', *policy]

  # An app is ours if its command names one of our files. The uploaded folders stay.
  - name: Remove the former player or server
    _check_ahead: true
    when: state == 'absent' or 'former-app' in machine.stdout_lines
    shell:
      cmd: sh
      env: {APP: *app, STATE: "{{ state }}"}
      unless:
        - sh
        - -c
        - &remove_former |
          for app in player kiosk-site; do
            [ $app != "$APP" ] || [ "$STATE" = absent ] || continue
            grep -qs '^set -- .*/etc/preflight/kiosk/' /etc/preflight/apps/$app/next/settings || continue
            [ "$0" = apply ] || { echo "the app $app would be removed"; exit 1; }
            [ "$STATE" = absent ] || /etc/preflight/kiosk/control.sh show-page
            rm -f /etc/xdg/autostart/preflight-app-$app.desktop
            [ $app = player ] || rm -f /etc/preflight/apps/browser/build # status would still name the site
            /usr/local/bin/preflight-app remove $app || exit
          done
        - check
      args: [-c, *remove_former, apply]

  - name: Screen
    when: *present
    uses: preflight/linux-screen
    with: {desktop: labwc, rotate: "{{ rotate }}", hide_pointer: "{{ hide_pointer }}"}

  - name: Start the session afresh
    when: *present
    on_change:
      - Write the scripts
      - Write the settings
      - Write the logins
      - Write the service
      - Hours
      - Write how the folder is shown
      - Browser
      - Lock the browser
      - Screen
    shell: {cmd: *control, args: [start]}

  # is-started also warns of other automatic sign-ins. Before the first apply, a check finds no script to ask.
  - name: Keep it started
    _check_ahead: true
    when: *present
    shell:
      cmd: *control
      args: [start]
      unless:
        - sh
        - -c
        - |
          [ ! -e /etc/preflight/kiosk/timetable ] || /etc/preflight/kiosk/hours.sh report
          [ -x "$0" ] && "$0" is-started && exit
          ! systemctl -q is-active display-manager ||
            echo "preflight-warning: desktop_will_close: the desktop will close, with any unsaved work: 'state: absent' brings it back" >&2
          echo "the kiosk will take over the screen"
          exit 1
        - *control

  - name: Look for the output and the resolution
    _check_ahead: true
    when: [*present, "(sound_output or resolution or '') != ''"]
    read_only: true
    shell:
      cmd: sh
      args: [-c, '[ ! -e "$0" ] || "$0" report "$@"', /etc/preflight/kiosk/outputs.sh, "{{ sound_output or '' }}", "{{ resolution or '' }}"]

  - name: Give the machine back
    when: state == 'absent'
    shell:
      cmd: *control
      args: [remove]
      unless: [sh, -c, '[ ! -e "$0" ] || { echo "the kiosk would close"; exit 1; }', *control]
