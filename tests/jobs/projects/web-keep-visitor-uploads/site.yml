tasks:
  - name: Publish the site
    sync:
      src: htdocs
      dest: /var/www/html
      delete: true
      exclude:
        - uploads/
      owner: www-data
      group: www-data
