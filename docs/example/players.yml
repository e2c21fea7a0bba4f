name: Film players
targets: players
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

tasks:
  - {name: Player desktop, uses: museum/desktop}
  - {name: Player at night, uses: museum/night}

  # The player goes on while they arrive: a film gets its name only when it is complete.
  - name: Films
    tags: films
    sync: {src: films, dest: /srv/films, delete: true, backup: true, exclude: [Thumbs.db, .gitkeep, "*.swp"]}

  - name: Player
    uses: museum/player
    with: {folder: /srv/films, volume: "{{ volume }}"}

  # mpv reads its options and the list of films when it starts.
  - name: Restart the player
    tags: films
    on_change: [Films, Player]
    shell: {cmd: preflight-app, args: [restart, player]}

  - name: Restart the machine
    on_change: [Player desktop]
    reboot: {condition: always}

health:
  - name: The player runs
    retries: 6 # a minute, for a machine that has just restarted
    shell: {cmd: pgrep, args: [-x, mpv]}
  - name: The screen is awake # at night, it goes dark again after five minutes
    shell: {cmd: /usr/local/bin/screen-hours, args: [wake]}
  - name: The film moves
    retries: 4
    screen: {motion: true, min_content: 5%}
