vars:
  maintenance: false
tasks:
  - name: Server block
    file:
      src: shop.conf
      dest: /etc/nginx/sites-available/default
  - name: Maintenance page
    file:
      dest: /var/www/maintenance.html
      content: We are back soon.
      ensure: "{{ 'present' if maintenance else 'absent' }}"
