tasks:
  - name: More connections
    file_line:
      path: /etc/nginx/nginx.conf
      regex: '^\s*worker_connections'
      line: worker_connections 2048;
      validate: [nginx, -t, -c, "%s"]
  - name: Hide the version
    file_line:
      path: /etc/nginx/nginx.conf
      like: server_tokens *
      line: server_tokens off;
  - name: Allow large uploads
    file_line:
      path: /etc/nginx/nginx.conf
      after: http {
      regex: client_max_body_size
      line: "    client_max_body_size 64m;"
