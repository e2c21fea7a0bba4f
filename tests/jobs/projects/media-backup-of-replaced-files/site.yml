tasks:
  - name: Posters
    sync:
      src: posters
      dest: /srv/posters
      delete: true
      backup: true
