become: true
tasks:
  - name: Publish the build
    sync:
      src: dist
      dest: /srv/www
      delete: true
