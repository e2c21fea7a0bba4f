tasks:
  - name: Videos
    sync:
      src: films
      dest: /srv/films
      delete: true
