description: Sets up one instance of the ticket shop
inputs:
  instance:
    type: string
    required: true
  port:
    type: int
    default: 8000
  debug:
    type: bool
    default: false
tasks:
  - name: Code
    file:
      src: app.py
      dest: /srv/tickets/{{ instance }}/app.py
  - name: Settings
    file:
      content_template: settings.toml.j2
      dest: /srv/tickets/{{ instance }}/settings.toml
