name: preflight/windows-app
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
        valid: "{{ wait_for in ['', none] or wait_for | string is match('(([\\\\w.-]+:|\\\\[[0-9a-fA-F:]+]:)?([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])|https?://[^\\\\s/?#]\\\\S*)\\\\Z') }}"
      - name: probe is a port, host:port or URL, or a command as a list, such as [./check.sh, --quick]
        valid: "{{ probe in ['', none] or probe | string is match('(([\\\\w.-]+:|\\\\[[0-9a-fA-F:]+]:)?([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])|https?://[^\\\\s/?#]\\\\S*)\\\\Z') or probe is sequence and probe is not string and probe is not mapping }}"

  - name: Launcher
    when: &installs command != '' and state != 'absent'
    uses: preflight/windows-launcher
    with: {name: "{{ name }}", username: "{{ username }}"}

  - name: Write the environment
    when: *installs
    register: variables
    file:
      dest: 'C:\Program Files\Preflight Apps\{{ name }}\next\environment.json'
      content_template: environment.json.j2

  - name: Write the command
    when: *installs
    register: settings
    file:
      dest: 'C:\Program Files\Preflight Apps\{{ name }}\next\settings.json'
      show_diff: true
      content: |
        {
          "account": {{ username | tojson }},
          "folder": {{ (folder or 'C:/Apps/' ~ name) | tojson }},
          "command": {{ command | tojson }},
          "args": {{ args | map('string') | list | tojson }},
          "stop_timeout": {{ stop_timeout }},
          "wait_for": {{ (wait_for or '') | string | tojson }},
          "probe": {{ (probe | string if probe is string or probe is number else (probe or []) | map('string') | list) | tojson }}
        }

  - name: Keep the firewall's prompt off the screen
    when: *installs
    powershell:
      file: firewall.ps1
      check_file: firewall.ps1
      args: [change]
      env: {FOLDER: "{{ folder or 'C:/Apps/' ~ name }}", COMMAND: "{{ command }}"}

  - name: Look for a copy that was started by hand
    when: [*installs, settings.changed]
    read_only: true
    ignore_errors: true
    powershell:
      file: other-copies.ps1
      env: {APP: "{{ name }}", FOLDER: "{{ folder or 'C:/Apps/' ~ name }}"}

  - name: Stop
    when: state == 'stopped'
    powershell: &control
      file: control.ps1
      check_file: control.ps1
      args: [change]
      env: {APP: "{{ name }}", VERB: stop}

  - name: Copy the build
    register: copied
    when:
      - *installs
      - &source_folder "{{ '' if build is search('(?i)[.](zip|tar|tgz|tbz2|txz|gz|bz2|xz)$') else build }}"
    sync: &build
      src: *source_folder
      dest: &folder "{{ folder or 'C:/Apps/' ~ name }}"
      build: true
      # Python rewrites its cache, which would count as an edit of the build.
      exclude: "{{ ['__MACOSX', '__pycache__'] + (exclude.split(',') | map('trim') | list if exclude is string else exclude) }}"
      keep: "{{ [keep] | flatten }}"
      app: "{{ name }}"

  - name: Unpack the build
    register: unpacked
    when:
      - *installs
      - &source_archive "{{ build if build is search('(?i)[.](zip|tar|tgz|tbz2|txz|gz|bz2|xz)$') else '' }}"
    archive:
      <<: *build
      src: *source_archive
      strip_components: "{{ strip_components }}"

  - name: Let the app write to its folder
    when: [*installs, build != '']
    directory: {path: *folder, access: "{{ {username: 'modify'} }}"}

  - name: Start
    when: state in ['running', 'started', 'restarted']
    powershell:
      <<: *control
      env:
        APP: "{{ name }}"
        VERB: "{{ 'start-afresh' if state == 'restarted' else 'start' }}"
        CHANGED: "{{ settings.changed or variables.changed }}"

  - name: Remove it from the desktop
    when: state == 'absent'
    scheduled_task: {path: Preflight, name: "{{ name }}", ensure: absent}

  - name: Remove
    when: state == 'absent'
    powershell:
      <<: *control
      env: {APP: "{{ name }}", VERB: remove}
