name: Download the new video
vars:
  home: "kiosks/{{ target.name }}"

tasks:
  - name: Videos folder
    directory: {path: "{{ home }}/films"}

  - name: Volume
    tags: [sound]
    file:
      dest: "{{ home }}/sound.conf"
      content: "volume={{ volume }}\n"

  - name: Download
    tags: [content]
    module: films
    params:
      src: exhibits/dinosaurs.png
      dest: "{{ home }}/films/dinosaurs.png"
      slow_line: "{{ target.name == 'lobby-1' }}"

  - name: Subtitles
    tags: [content]
    file:
      dest: "{{ home }}/films/dinosaurs.txt"
      content: "Giants of the Jurassic\n"

  - name: Projector
    when: target.name in ['cinema-3', 'cinema-4']
    module: projector
    ignore_errors: true

health:
  - name: Player
    shell: {cmd: preflight-app, args: [health, player]}
