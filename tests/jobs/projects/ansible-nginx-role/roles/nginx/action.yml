---
tasks:
  - name: Install nginx
    system_package:
      packages:
        - nginx
    when: ansible_os_family == "Debian"

  - name: Write the start page
    file:
      dest: "{{ nginx_root }}/index.html"
      content: Hello from {{ ansible_hostname }}
      mode: 0644

  - name: Configure the site
    file:
      content_template: default.j2
      dest: /etc/nginx/sites-available/default
      owner: root
      group: root
      mode: u=rw,g=r,o=r

  - name: Restart nginx
    on_change: Configure the site
    shell:
      script: service nginx restart
