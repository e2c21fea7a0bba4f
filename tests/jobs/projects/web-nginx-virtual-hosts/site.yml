become: true
vars:
  sites:
    - name: shop
      domain: shop.example.org
    - name: blog
      domain: blog.example.org
tasks:
  - name: Start pages
    for_each: "{{ sites }}"
    file:
      dest: /var/www/{{ item.name }}/index.html
      content: "{{ item.name | capitalize }}\n"
      owner: www-data
      group: www-data
  - name: Server blocks
    for_each: "{{ sites }}"
    file:
      dest: /etc/nginx/sites-available/{{ item.name }}
      content_template: templates/server.conf.j2
  - name: Enable the sites
    for_each: "{{ sites }}"
    symlink:
      path: /etc/nginx/sites-enabled/{{ item.name }}
      to: /etc/nginx/sites-available/{{ item.name }}
  - name: Disable the default site
    file:
      dest: /etc/nginx/sites-enabled/default
      ensure: absent
