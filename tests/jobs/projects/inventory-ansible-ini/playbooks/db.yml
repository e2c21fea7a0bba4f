targets: db
tasks:
  - name: Database settings
    file:
      dest: /etc/database.conf
      content: |
        port = {{ db_port }}
