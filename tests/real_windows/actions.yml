# Every built-in action for Windows, except git-sync, which needs Git and so has a step of its own.
# With ignore_errors, one action does not hide the next. The step still fails.
targets: windows

tasks:
  - name: Machine
    uses: preflight/windows-machine
    ignore_errors: true
    with: {disable_startup_repair: true}

  - name: Power
    uses: preflight/windows-power
    ignore_errors: true
    with: {user: kiosk, keep_usb_awake: true, keep_network_awake: true, power_button: shut_down}

  - name: Input
    uses: preflight/windows-input
    ignore_errors: true
    with: {user: kiosk, disable_windows_key: true}

  - name: Quiet mode
    uses: preflight/windows-quiet-mode
    ignore_errors: true
    with: {user: kiosk, disable_system_sounds: true}

  - name: Shell
    uses: preflight/windows-shell
    ignore_errors: true
    with: {user: kiosk}

  - name: Debloat
    uses: preflight/debloat
    ignore_errors: true
    with: {user: kiosk}

  - name: Updates
    uses: preflight/windows-update-lockdown
    ignore_errors: true

  - name: Edge
    tags: browser
    uses: preflight/windows-browser
    ignore_errors: true
    with: {username: kiosk, url: "{{ page }}", args: [--disable-pinch], idle_minutes: "{{ idle | default(0) }}"}

  # It has no window, and stays, to show after the restart that a sign-in starts an app.
  - name: App
    uses: preflight/windows-app
    ignore_errors: true
    with: {name: preflight-idle, username: kiosk, build: idle, command: idle.ps1}

  - name: Sign in
    uses: preflight/autologin
    ignore_errors: true
    with: {username: kiosk, password: "{{ kiosk_password }}"}
