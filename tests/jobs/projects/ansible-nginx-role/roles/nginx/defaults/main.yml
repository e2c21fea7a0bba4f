---
nginx_port: 80
nginx_root: /var/www/{{ inventory_hostname }}
nginx_gzip: yes
nginx_gzip_types:
  - text/css
  - application/json
