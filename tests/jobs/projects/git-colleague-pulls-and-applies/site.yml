become: true
tasks:
  - name: Pages
    sync:
      src: pages
      dest: /srv/pages
      delete: true
