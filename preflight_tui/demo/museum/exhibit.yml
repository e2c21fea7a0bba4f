# The mistake: no kiosk has the video yet. films.yml downloads it.
name: Start the new exhibit, in waves
targets: [fossils, ocean]
rollout:
  waves: [1, rest]
  soak: 2s

tasks:
  - name: Playlist
    file:
      dest: "kiosks/{{ target.name }}/playlist.txt"
      content: "films/dinosaurs.png\n"

  - name: Restart the player
    on_change: [Playlist]
    shell: {cmd: preflight-app, args: [start-afresh, player]}

health:
  - name: Screen
    screen: {frames: 1}
