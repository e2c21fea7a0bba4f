vars:
  greeting: Hello
  sites:
    - name: shop
      port: 8085
    - name: cafe
      port: 8086
tasks:
  - name: Main configuration
    file:
      dest: /etc/sites/nginx.conf
      content: |
        pid /run/sites.pid;
        error_log /tmp/sites-error.log;
        events {}
        http {
            access_log off;
            include /etc/sites/enabled/*.conf;
        }
  - name: Sites
    tags: sites
    for_each: "{{ sites }}"
    file:
      dest: /etc/sites/enabled/{{ item.name }}.conf
      content_template: vhost.j2
  - name: Start
    shell:
      cmd: nginx
      args: [-c, /etc/sites/nginx.conf]
      creates: /run/sites.pid
  - name: Reload
    on_change: [Main configuration, Sites]
    shell:
      cmd: nginx
      args: [-c, /etc/sites/nginx.conf, -s, reload]
