vars:
  port: 8081
tasks:
  - name: Pages
    sync:
      src: site
      dest: /srv/www
      delete: true
  - name: Server configuration
    file:
      dest: /etc/nginx/museum.conf
      content_template: nginx.conf.j2
      validate: [nginx, -t, -c, "%s"]
