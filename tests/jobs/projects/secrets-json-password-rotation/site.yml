become: true
tasks:
  - name: Database settings
    file:
      dest: /etc/shop/config.json
      content_template: config.json.j2
      mode: "0640"
      group: www-data
