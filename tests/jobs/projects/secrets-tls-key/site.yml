tasks:
  - name: Key
    file:
      dest: /etc/ssl/private/site.key
      content: secret:tls_key
      group: www-data
      mode: "0640"
  - name: Certificate
    file:
      src: site.crt
      dest: /etc/ssl/certs/site.crt
  - name: Server block
    file:
      dest: /etc/nginx/sites-available/default
      content: |
        server {
            listen 8443 ssl;
            ssl_certificate /etc/ssl/certs/site.crt;
            ssl_certificate_key /etc/ssl/private/site.key;
            return 200 secure;
        }
