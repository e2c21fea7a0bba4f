name: preflight/linux-updates
description: Installs security updates automatically at night.

inputs:
  start:
    type: int
    default: 2
    choices: &hours [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24]
    description: "the hour at which updates start, 0 to 23"
  end:
    type: int
    default: 5
    choices: *hours
    description: "the hour at which the machine restarts, if an update requires it"
  reboot: {type: bool, default: true, description: restart the machine if an update requires it}

tasks:
  - name: Install unattended-upgrades
    when: facts.os.package_manager != 'dnf'
    tags: [packages]
    system_package: {packages: [{name: unattended-upgrades}]}

  - name: Say what is done
    when: facts.os.package_manager != 'dnf'
    file:
      dest: /etc/apt/apt.conf.d/52preflight
      content: |
        APT::Periodic::Update-Package-Lists "1";
        APT::Periodic::Unattended-Upgrade "1";
        Unattended-Upgrade::Automatic-Reboot "{{ reboot }}";
        Unattended-Upgrade::Automatic-Reboot-WithUsers "true";
        Unattended-Upgrade::Automatic-Reboot-Time "{{ '0' if end % 24 < 10 else '' }}{{ end % 24 }}:00";
        // The archives of Raspberry Pi OS are not among the defaults, and mark no security updates.
        Unattended-Upgrade::Origins-Pattern {
          "origin=Raspberry Pi Foundation,codename=${distro_codename}";
          "origin=Raspbian,codename=${distro_codename}";
        };

  # A timer also fires when the clock jumps past its time, as after the boot of a machine without a
  # hardware clock.
  - name: Never update outside these hours
    for_each: "{{ ['dnf-automatic', 'dnf5-automatic'] if facts.os.package_manager == 'dnf' else ['apt-daily', 'apt-daily-upgrade'] }}"
    file:
      dest: /etc/systemd/system/{{ item }}.service.d/preflight.conf
      content: |
        [Service]
        ExecCondition=/bin/sh -c '[ $$(( ($$(date +%%-H) + 24 - {{ start }}) %% 24 )) -lt {{ (end - start - 1) % 24 + 1 }} ]'

  # Ubuntu's browsers are snaps, which by default refresh four times a day.
  - name: Refresh snaps in the first half of the time
    shell:
      cmd: sh
      env:
        WINDOW: "{{ '%02d:00~%02d:%02d' | format(start % 24, (start + ((end - start - 1) % 24 + 1) // 2) % 24, (end - start) % 2 * 30) }}"
      unless:
        - sh
        - -c
        - |
          command -v snap >/dev/null && systemctl is-active --quiet snapd.socket || exit 0
          [ "$(snap get system refresh.timer 2>/dev/null)" != "$WINDOW" ] || exit 0
          echo "snaps would be refreshed at $WINDOW"
          exit 1
      args: [-c, 'snap set system refresh.timer="$WINDOW"']

  # Persistent=true would run a missed update in the morning, in front of visitors.
  - name: Look for updates at {{ start }}
    when: facts.os.package_manager != 'dnf'
    file:
      dest: /etc/systemd/system/apt-daily.timer.d/preflight.conf
      content: |
        [Timer]
        OnCalendar=
        OnCalendar=*-*-* {{ start % 24 }}:00
        RandomizedDelaySec=15min
        Persistent=false

  - name: Install them in the first half of the time
    when: facts.os.package_manager != 'dnf'
    file:
      dest: /etc/systemd/system/apt-daily-upgrade.timer.d/preflight.conf
      content: |
        [Timer]
        OnCalendar=
        OnCalendar=*-*-* {{ start % 24 }}:15
        RandomizedDelaySec={{ ((end - start - 1) % 24 + 1) * 30 - 15 }}min
        Persistent=false

  - name: Use the timers
    when: facts.os.package_manager != 'dnf'
    for_each: [apt-daily.timer, apt-daily-upgrade.timer]
    service: {name: "{{ item }}", state: running, startup_type: automatic}

  - name: Install dnf-automatic
    when: facts.os.package_manager == 'dnf'
    tags: [packages]
    system_package:
      packages:
        - name: "{{ 'dnf5-plugin-automatic' if facts.os.name == 'fedora' and facts.os.version | int > 40 else 'dnf-automatic' }}"

  - name: Configure dnf-automatic
    when: facts.os.package_manager == 'dnf'
    file:
      dest: /etc/dnf/automatic.conf
      content: |
        [commands]
        upgrade_type = security
        download_updates = yes
        apply_updates = yes
        random_sleep = 0
        reboot = {{ 'when-needed' if reboot else 'never' }}
        reboot_command = shutdown -r {{ '0' if end % 24 < 10 else '' }}{{ end % 24 }}:00

  - name: Schedule dnf-automatic
    when: facts.os.package_manager == 'dnf'
    file:
      dest: "/etc/systemd/system/{{ 'dnf5' if facts.os.name == 'fedora' and facts.os.version | int > 40 else 'dnf' }}-automatic.timer.d/preflight.conf"
      content: |
        [Timer]
        OnCalendar=
        OnCalendar=*-*-* {{ start % 24 }}:00
        RandomizedDelaySec={{ ((end - start - 1) % 24 + 1) * 30 }}min
        Persistent=false

  - name: Use the timer of dnf-automatic
    when: facts.os.package_manager == 'dnf'
    service:
      name: "{{ 'dnf5' if facts.os.name == 'fedora' and facts.os.version | int > 40 else 'dnf' }}-automatic.timer"
      state: running
      startup_type: automatic
