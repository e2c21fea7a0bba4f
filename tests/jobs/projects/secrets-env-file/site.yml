become: true
vars:
  db_password: secret:db
tasks:
  - name: Account
    user:
      name: shop
      system: true
  - name: Settings
    file:
      dest: /opt/shop/.env
      content_template: env.j2
      owner: shop
      mode: "0600"
