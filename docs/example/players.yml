name: Film players
targets: players
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

health:
  - {name: Player, shell: {cmd: preflight-app, args: [health]}}
  - name: Motion
    retries: 4
    screen: {motion: true, min_content: 5%} # leave out motion if you also show still pictures

tasks:
  - {name: Player time zone, timezone: {name: "{{ time_zone }}"}}
  - {name: Player updates, tags: updates, uses: preflight/linux-updates, with: {start: 2, end: 5}}

  - name: Films
    tags: films
    uses: preflight/linux-kiosk
    with:
      media_folder: films
      args: ["--volume={{ volume }}"]
      screen_hours: "{{ opening_hours }}"
      rotate: "{{ rotation }}"
      hide_pointer: true
