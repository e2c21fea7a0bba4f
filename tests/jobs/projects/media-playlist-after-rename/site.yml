become: true
tasks:
  - name: Films
    sync:
      src: films
      dest: /srv/films
      delete: true
      backup: true
  - name: Playlist
    on_change: Films
    shell:
      script: find /srv/films -name '*.mp4' | sort >/srv/playlist.m3u
