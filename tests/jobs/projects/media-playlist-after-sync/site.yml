tasks:
  - name: Music
    sync:
      src: music
      dest: /srv/music
      delete: true
      exclude:
        - all.m3u
  - name: Playlist
    on_change: Music
    shell:
      script: ls *.mp3 > all.m3u
      working_dir: /srv/music
