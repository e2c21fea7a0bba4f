name: museum/night
description: Switches the screen off outside its hours, and installs security updates at night.

# Each input defaults to the variable of its name.
inputs:
  timezone: {type: string, description: such as Europe/Berlin}
  screen_on: {type: string, description: 'the time of day, such as "09:30"'}
  screen_off: {type: string, description: the same; it may be after midnight}

tasks:
  - name: Check the hours
    for_each: ["{{ screen_on }}", "{{ screen_off }}"]
    assert:
      that: item is match('([01][0-9]|2[0-3]):[0-5][0-9]$')
      fail_msg: "{{ item }} is not a time such as 09:30"

  - name: Local time
    timezone: {name: "{{ timezone }}"}

  - name: Look for labwc
    read_only: true
    register: labwc
    shell: {script: command -v labwc || true}

  - name: Its tool to switch the screen
    when: labwc.stdout != ''
    system_package: {packages: [wlopm]}

  - name: Script
    file: {dest: /usr/local/bin/screen-hours, content_template: screen-hours.sh, mode: "0755"}

  - name: Service
    file:
      dest: /etc/systemd/system/screen-hours.service
      content: |
        [Unit]
        StartLimitIntervalSec=0

        [Service]
        Type=oneshot
        User=kiosk
        Environment=DISPLAY=:0
        ExecStart=/usr/local/bin/screen-hours
        SyslogLevel=err
        LogLevelMax=notice

  # Every minute instead of twice a day, so the screen is also right after a restart or a touch.
  - name: Timer
    file:
      dest: /etc/systemd/system/screen-hours.timer
      content: |
        [Timer]
        OnCalendar=minutely
        AccuracySec=1s

        [Install]
        WantedBy=timers.target

  - name: Start the timer
    service: {name: screen-hours.timer, state: running, startup_type: automatic}

  - name: Updates
    uses: preflight/linux-updates
    with: {start: 2, end: 5}
