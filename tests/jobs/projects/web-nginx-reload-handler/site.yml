vars:
  campaign: spring
tasks:
  - name: Redirects
    file:
      dest: /etc/nginx/sites-available/default
      content: |
        server {
            listen 8080;
            location = /offer {
                return 302 https://example.org/{{ campaign }};
            }
        }
  - name: Start nginx
    shell:
      cmd: nginx
      creates: /run/nginx.pid
  - name: Reload nginx
    on_change: Redirects
    shell:
      script: nginx -t && nginx -s reload
