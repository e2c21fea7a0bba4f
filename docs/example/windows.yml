name: Windows kiosks
targets: windows
rollout: {waves: [1, 25%, rest], soak: 2m}

# These checks need the restart, so "--skip-tags restart" leaves them out too.
# There is no "screen" check, because Defender may block it: see "preflight help antivirus".
health:
  - name: Session
    tags: restart
    retries: 10 # the first sign-in takes minutes
    shell:
      script: |
        $user = (Get-CimInstance Win32_ComputerSystem).UserName
        if ("$user" -notlike '*\kiosk') { throw 'kiosk is not signed in at the screen' }
  - name: Browser
    tags: restart
    retries: 7
    shell:
      script: |
        $edge = Get-CimInstance Win32_Process -Filter "Name = 'msedge.exe'"
        if (-not ($edge.CommandLine -like '*--kiosk*')) { throw 'Edge does not run as a kiosk' }

# Windows Update stays on, and may restart a PC during opening hours: see "preflight help patch day".
tasks:
  - name: Account
    user: {name: kiosk, password: "{{ kiosk_password }}", enabled: true, unlock: true}

  - name: Stay awake
    uses: preflight/windows-power
    with: {user: kiosk, keep_usb_awake: true, keep_network_awake: true, power_button: shut_down}

  - name: Start after a power cut
    uses: preflight/windows-machine
    with: {disable_startup_repair: true}

  - name: No gestures
    uses: preflight/windows-input
    with: {user: kiosk, disable_windows_key: true}

  - name: No notifications or system sounds
    uses: preflight/windows-quiet-mode
    with: {user: kiosk, disable_system_sounds: true}

  - name: No privacy questions at the first sign-in
    registry:
      path: HKLM:\SOFTWARE\Policies\Microsoft\Windows\OOBE
      values: {DisablePrivacyExperience: 1}

  - name: No Start menu over the page at the first sign-in
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Explorer\Advanced
      user: kiosk
      values: {StartShownOnUpgrade: 1}

  - name: Edge
    uses: preflight/windows-browser
    with: {username: kiosk, url: "{{ page }}", restart: true}

  - name: Sign in
    uses: preflight/autologin
    with: {username: kiosk, password: "{{ kiosk_password }}"}

  - name: Restart Windows
    tags: restart
    on_change: [No gestures, Sign in]
    reboot: {condition: always}
