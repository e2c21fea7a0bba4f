name: preflight/windows-browser
description: Shows a web page in full screen when an account logs in, and restarts the browser when it exits.

inputs:
  url: {type: string, required: true, description: the URL of the page}
  username: {type: string, default: "", description: "the account that shows the page; defaults to whoever logs in"}
  browser: {type: string, default: edge, description: "edge, chrome, or the full path of a Chromium-based browser"}
  package: {type: string, default: "", description: "a winget package to install first, such as Google.Chrome"}
  private: {type: bool, default: false, description: "keep no history or cookies; Edge's kiosk mode is always private"}
  args: {default: [], description: a list of additional flags for the browser}
  idle_minutes: {type: int, default: 0, description: "Edge only: return to the start page after this many minutes without input, up to 1440; 0 for never"}
  restart: {type: bool, default: false, description: "restart a running browser after a change, so that a new url is shown immediately"}
  folder: {type: string, default: 'C:\Program Files\Preflight Browser', description: "the folder for the browser's settings, which only administrators should be able to write to"}

tasks:
  - name: Check the inputs
    assert:
      that: args is sequence and args is not string and args is not mapping
      fail_msg: args is a list, such as [--disable-pinch, --lang=de]

  - name: Check idle_minutes
    when: idle_minutes != 0
    assert: {that: item.valid, fail_msg: "{{ item.name }}"}
    for_each:
      - name: idle_minutes is a whole number from 0 to 1440
        valid: "{{ 0 <= idle_minutes <= 1440 }}"
      - name: idle_minutes needs Edge on Windows; set browser to edge, or remove idle_minutes
        valid: '{{ browser == "edge" or browser is search("(?i)\\bmsedge[.]exe$") }}'

  - name: Install the browser
    when: package != ''
    tags: [packages]
    winget_package: {packages: [{id: "{{ package }}"}]}

  - name: Check that the browser is installed
    wait:
      condition: file_exists
      timeout: 1s
      target: >-
        {{ 'C:/Program Files (x86)/Microsoft/Edge/Application/msedge.exe' if browser == 'edge'
        else 'C:/Program Files/Google/Chrome/Application/chrome.exe' if browser == 'chrome'
        else browser }}

  - name: Never offer to translate the page
    registry:
      path: HKLM:\SOFTWARE\Policies\{{ 'Microsoft\\Edge' if 'edge' in browser | lower else 'Google\\Chrome' if 'google' in browser | lower or browser == 'chrome' else 'Chromium' }}
      values: {TranslateEnabled: 0}
      if_denied: warn

  - name: Write the browser settings
    file:
      dest: '{{ folder }}\browser.json'
      content: |
        {
          "url": {{ url | tojson }},
          "browser": {{ browser | tojson }},
          "private": {{ private | tojson }},
          "args": {{ ((['--kiosk-idle-timeout-minutes=' ~ idle_minutes] if idle_minutes else []) + args | map('string') | list) | tojson }}
        }

  # The scheduled task keeps the name that it had in release 0.4.0, so Windows starts no launcher
  # while the loop of that release is still running.
  - name: Launcher
    uses: preflight/windows-launcher
    with: {name: Browser, username: "{{ username or 'Users' }}"}

  # An apply that changes the machine notes it here, so that earlier crashes no longer count.
  - name: Let the launcher hear of repairs
    file: {dest: 'C:\Program Files\Preflight Apps\changed'}

  - name: Write how the browser is started
    file:
      dest: '{{ folder }}\browser.ps1'
      content_template: browser.ps1

  - name: Make it an app
    file:
      dest: C:\Program Files\Preflight Apps\Browser\settings.json
      content: |
        {
          "account": {{ username | tojson }},
          "page": {{ url | tojson }},{{ ' "closes_when_idle": true,' if idle_minutes else '' }}
          "command": "%SystemRoot%/System32/WindowsPowerShell/v1.0/powershell.exe",
          "args": ["-NoProfile", "-NonInteractive", "-ExecutionPolicy", "Bypass", "-File", {{ (folder ~ '/browser.ps1') | tojson }}]
        }

  # Only new settings restart it, and not the scripts of a new release. So an input that is
  # not set must leave both files of settings as earlier releases wrote them.
  - name: Restart the browser
    when: restart
    on_change: [Write the browser settings, Make it an app]
    scheduled_task: {path: Preflight, name: Browser, state: restarted_if_running}
