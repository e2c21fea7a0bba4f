name: Exhibits with their own app
targets: exhibits
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

health:
  - {name: Crystal app, shell: {cmd: preflight-app, args: [health, crystal]}}
  - {name: Motion, retries: 4, screen: {motion: true}}

tasks:
  - {name: Exhibit time zone, timezone: {name: "{{ time_zone }}"}}
  - {name: Exhibit updates, tags: updates, uses: preflight/linux-updates, with: {start: 2, end: 5}}

  - name: Exhibit kiosk # with no url or folder, it shows only the app
    uses: preflight/linux-kiosk
    with: {screen_hours: "{{ opening_hours }}", rotate: "{{ rotation }}", hide_pointer: true}

  - {name: What Crystal needs, system_package: {packages: [x11-apps]}}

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
