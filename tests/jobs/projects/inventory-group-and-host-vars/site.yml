tasks:
  - name: Settings
    file:
      dest: /srv/{{ target.name }}/player.json
      content: "{{ player | to_nice_json }}"
