targets: balancers
tasks:
  - name: Upstream servers
    file:
      dest: /etc/nginx/conf.d/upstream.conf
      content_template: upstream.conf.j2
