tasks:
  - name: Playlist
    file: {dest: /home/deploy/playlist, content: "{{ target.name }}.mp4"}
