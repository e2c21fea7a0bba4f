vars:
  live: true
  spared: [visitors.db, "[ab]-*"]
  zoom: "1.5"
  delay:
  release: "22.04"
  memory: 3 GB
tasks:
  - name: Publish the app
    sync:
      src: app
      dest: /srv/app
      delete: true
      exclude: "{{ spared if live else [] }}"
  - name: Write the start script
    file:
      dest: /srv/start.sh
      content: |
        {# Ask the curator before you change the zoom. #}
        name=book
        echo "${#name} {{ zoom | float * 2 }} {{ delay | int }} {{ release | int }} {{ memory | int(1) }}"
  - name: Hand the list to a program as JSON
    shell:
      cmd: sh
      args: [-c, 'printf %s "$1" >/srv/spared.json', sh, "{{ spared | tojson }}"]
      creates: /srv/spared.json
