vars:
  backends:
    api: 9001
    docs: 9002
  headers:
    X-Frame-Options: DENY
    X-Content-Type-Options: nosniff
tasks:
  - name: Remove the default site
    symlink:
      path: /etc/nginx/sites-enabled/default
      ensure: absent
  - name: Proxy
    file:
      dest: /etc/nginx/conf.d/proxy.conf
      content_template: proxy.conf.j2
