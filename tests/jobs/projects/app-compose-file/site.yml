vars:
  port: 8080
tasks:
  - name: Compose file
    file:
      dest: /opt/stack/compose.yml
      content_template: compose.yml.j2
  - name: Local settings
    file:
      dest: /opt/stack/.env
      src: env.example
      create_only: true
