vars:
  servers:
    films: 192.0.2.20
    sounds: 192.0.2.21
tasks:
  - name: Clean up at night
    cron:
      name: clean up
      schedule: 0 4 * * *
      job: /usr/local/bin/clean
  - name: Add the media servers
    file_line:
      path: /etc/hosts
      marker: "# {mark} ANSIBLE MANAGED BLOCK"
      block: |
        {% for name, address in servers.items() %}
        {{ address }} {{ name }}
        {% endfor %}
