targets: web
vars:
  database: "{{ groups['db'] | first }}"
tasks:
  - name: Shop settings
    file:
      dest: /etc/shop.conf
      content: |
        database={{ hostvars[database].ansible_host }}:{{ hostvars[database].db_port }}
