name: preflight/linux-app
description: Deploys an app, and keeps it running on an account's desktop.

inputs:
  name: {type: string, required: true, description: "the app's name: letters, digits, - and _"}
  username: {type: string, default: "", description: "the account on whose desktop the app runs; required if command is set"}
  command: {type: string, default: "", description: "the program to run: a name in the app's folder or on the PATH, or a full path"}
  args: {default: [], description: a list of arguments for the program}
  environment: {default: {}, description: a map of environment variables}
  build: {type: string, default: "", description: "the app's files on the controller: a folder, a zip file, a tar file or a single program"}
  strip_components: {type: int, default: 0, description: the number of leading folders to remove from the paths in an archive}
  folder: {type: string, default: "", description: 'the folder in which the build is installed, and the app''s working directory; defaults to /opt/NAME or C:\Apps\NAME'}
  exclude: {default: [], description: patterns for the files to leave out of the build}
  keep: {default: [], description: "patterns for the build's files that the machine may edit, such as settings"}
  stop_timeout: {type: int, default: 5, description: how many seconds the app has to exit before it is killed}
  wait_for: {default: "", description: a port or URL that must answer before the app starts}
  probe: {default: "", description: "a port, URL or command that shows whether the app works"}
  state:
    type: string
    default: running
    choices: [running, started, stopped, restarted, absent]
    description: running (or started), stopped, restarted or absent
  desktop:
    type: string
    default: ""
    choices: ["", x11, gnome, plasma, labwc, sway, cage]
    description: "Linux only: the desktop that starts the app (x11, gnome, plasma, labwc, sway or cage); by default, the action detects the desktop"

tasks:
  - name: Check the inputs
    assert: {that: item.valid, fail_msg: "{{ item.name }}"}
    for_each:
      - name: name takes only letters, digits, - and _
        valid: '{{ name is match("[A-Za-z0-9][A-Za-z0-9_-]*\\Z") }}'
      - name: the name browser is reserved for the browser action
        valid: "{{ command == '' or name | lower != 'browser' }}"
      - name: command needs username
        valid: "{{ command == '' or username != '' }}"
      - name: build, args and environment need command
        valid: "{{ command != '' or not (build or args or environment) }}"
      - name: args is a list, such as [--volume, 5]
        valid: "{{ args is sequence and args is not string and args is not mapping }}"
      - name: environment is a map, whose names take only letters, digits and _
        valid: '{{ environment is mapping and not environment | reject("match", "[A-Za-z_][A-Za-z0-9_]*\\Z") | list }}'
      - name: stop_timeout is a number of seconds, from 1 to 3600
        valid: "{{ 1 <= stop_timeout <= 3600 }}"
      - name: wait_for is a port, host:port or URL, such as 8080 or http://localhost:8080/ready
        valid: >-
          {{ wait_for in ['', none] or wait_for | string is match('https?://[^\\s/?#]\\S*\\Z')
          or wait_for | string is match('([\\w.-]+:|\\[[0-9a-fA-F:]+]:)?[1-9][0-9]*\\Z')
          and (wait_for | string).split(':')[-1] | int <= 65535 }}
      - name: probe is a port, host:port or URL, or a command as a list, such as [./check.sh, --quick]
        valid: >-
          {{ probe in ['', none] or probe | string is match('https?://[^\\s/?#]\\S*\\Z')
          or probe | string is match('([\\w.-]+:|\\[[0-9a-fA-F:]+]:)?[1-9][0-9]*\\Z')
          and (probe | string).split(':')[-1] | int <= 65535
          or probe is sequence and probe is not string and probe is not mapping }}

  - name: Desktop
    when: &installs command != '' and state != 'absent'
    uses: preflight/linux-desktop
    with: {username: "{{ username }}", desktop: "{{ desktop }}"}

  - name: Write the command
    when: *installs
    register: settings
    file:
      dest: /etc/preflight/apps/{{ name }}/next/settings
      content: |
        account={{ username | quote }}
        folder={{ (folder or '/opt/' ~ name) | quote }}
        stop_timeout={{ stop_timeout }}
        wait_for={{ (wait_for or '') | string | quote }}
        probe={{ (probe if probe is string or probe is number else '') | string | quote }}
        probe_command={{ ([] if probe is string or probe is number else probe or []) | map('string') | map('quote') | join(' ') | quote }}
        set -- {{ command | quote }} {{ args | map('string') | map('quote') | join(' ') }}

  # If this private file came first, a strict umask would close its new folders to the account.
  - name: Write the environment
    when: *installs
    register: variables
    file:
      dest: /etc/preflight/apps/{{ name }}/next/environment
      content_template: environment.sh
      owner: "{{ username }}"
      mode: "0400"

  - name: Start it with the desktop
    when: *installs
    file:
      dest: &entry /etc/xdg/autostart/preflight-{{ '' if name == 'browser' else 'app-' }}{{ name }}.desktop
      content: |
        [Desktop Entry]
        Type=Application
        Name={{ name }}
        Exec=/usr/local/bin/preflight-app run {{ name }}

  - name: Stop
    when: state == 'stopped'
    shell:
      cmd: sh
      env: {NAME: "{{ name }}"}
      args: [-c, '/usr/local/bin/preflight-app stop "$NAME" && echo declared >"/etc/preflight/apps/$NAME/stopped"']
      unless:
        - sh
        - -c
        - |
          grep -qsx declared "/etc/preflight/apps/$NAME/stopped" && exit
          echo "$NAME is to be stopped"
          exit 1

  - name: Copy the build
    when:
      - *installs
      - &source_folder "{{ '' if build is search('(?i)[.](zip|tar|tgz|tbz2|txz|gz|bz2|xz)$') else build }}"
    register: copied
    sync: &build
      src: *source_folder
      dest: "{{ folder or '/opt/' ~ name }}"
      owner: "{{ username }}"
      build: true
      # Python rewrites its cache, which would count as an edit of the build.
      exclude: "{{ ['__MACOSX', '__pycache__'] + (exclude.split(',') | map('trim') | list if exclude is string else exclude) }}"
      keep: "{{ [keep] | flatten }}"
      app: "{{ name }}"

  - name: Unpack the build
    when:
      - *installs
      - &source_archive "{{ build if build is search('(?i)[.](zip|tar|tgz|tbz2|txz|gz|bz2|xz)$') else '' }}"
    register: unpacked
    archive:
      <<: *build
      src: *source_archive
      strip_components: "{{ strip_components }}"

  - name: Start
    _check_ahead: true
    when: state in ['running', 'started', 'restarted']
    register: start
    shell:
      cmd: /usr/local/bin/preflight-app
      args: ["{{ 'start-afresh' if state == 'restarted' else 'start' }}", "{{ name }}"]
      env:
        NAME: "{{ name }}"
        DUE: "{{ state == 'restarted' or settings.changed or variables.changed }}"
      unless:
        - sh
        - -c
        - |
          [ "$DUE" = false ] && /usr/local/bin/preflight-app is-started "$NAME" && exit
          echo "$NAME is to be started"
          exit 1

  # If "Start" had nothing to do, its guard has already looked for the command and for copies.
  # This warns in a check of what fails "Start" in an apply. A new build may still bring the command.
  - name: Look for the command
    _check_ahead: true
    when: &not_yet_asked [*installs, "state == 'stopped' or start.changed"]
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env:
        NAME: "{{ name }}"
        PROGRAM: "{{ command }}"
        FOLDER: "{{ folder or '/opt/' ~ name }}"
        NEW_BUILD: "{{ copied.changed or unpacked.changed }}"
      args:
        - -c
        - |
          [ -e "/etc/preflight/apps/$NAME/settings" ] || exit 0
          PATH=$PATH:/snap/bin:/usr/games
          [ -f "$FOLDER/$PROGRAM" ] || [ -f "$(command -v "$PROGRAM")" ] && exit
          [ "$NEW_BUILD" = false ] || doubt=", unless the new build brings it"
          echo "preflight-warning: app_command_missing: $PROGRAM is neither in $FOLDER nor in the PATH: check command$doubt" >&2

  # Before the first apply, a check finds no launcher to ask.
  - name: Look for a copy that was started by hand
    _check_ahead: true
    when: *not_yet_asked
    read_only: true
    ignore_errors: true
    shell:
      cmd: sh
      env: {NAME: "{{ name }}"}
      args: [-c, '/usr/local/bin/preflight-app other-copies "$NAME" 2>&1 | sed -n "/^preflight-warning: /p" >&2']

  - name: Remove
    when: state == 'absent'
    shell:
      cmd: /usr/local/bin/preflight-app
      args: [remove, "{{ name }}"]
      unless: [test, "!", -e, "/etc/preflight/apps/{{ name }}"]

  - name: Remove it from the desktop
    when: state == 'absent'
    file: {dest: *entry, ensure: absent}
