tasks:
  - name: Pages
    sync:
      src: pages
      dest: /srv/www
      delete: true
