tasks:
  - name: Publish the site
    sync:
      src: site
      dest: /srv/www
      delete: true
