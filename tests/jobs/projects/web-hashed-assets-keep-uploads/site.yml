tasks:
  - name: Built site
    sync:
      src: dist
      dest: /srv/blog
      delete: true
      exclude:
        - uploads/
        - "*.map"
  - name: Uploads
    directory:
      path: /srv/blog/uploads
      owner: www-data
  - name: Settings for the page
    file:
      dest: /srv/blog/config.json
      content: |
        {{ {'api': '/api', 'debug': false} | to_nice_json }}
