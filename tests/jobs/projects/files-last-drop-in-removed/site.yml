tasks:
  - name: Copy the notices
    sync: {src: notices, dest: /srv/notices, delete: true}
