name: Exhibits with their own app
targets: exhibits
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

tasks:
  - {name: Exhibit desktop, uses: museum/desktop}
  - {name: Exhibit at night, uses: museum/night}
  - {name: Tool for start.sh, system_package: {packages: [wmctrl]}}

  - name: Crystal
    tags: app
    uses: preflight/linux-app
    with:
      name: crystal
      username: kiosk
      build: builds/crystal # or an archive, an AppImage or a jar
      command: start.sh
      args: [800x600]
      keep: [/settings.conf]

  - name: Restart the exhibit
    on_change: [Exhibit desktop]
    reboot: {condition: always}

health:
  - name: The screen is awake # at night, it goes dark again after five minutes
    retries: 6 # a minute, for a machine that has just restarted
    shell: {cmd: /usr/local/bin/screen-hours, args: [wake]}
  - {name: Crystal stays up, shell: {cmd: preflight-app, args: [health, crystal]}}
  - {name: Crystal moves, retries: 4, screen: {motion: true}}
