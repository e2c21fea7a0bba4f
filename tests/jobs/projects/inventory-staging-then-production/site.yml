become: true
tasks:
  - name: Settings
    file:
      dest: /etc/player.json
      content: "{{ player | to_nice_json }}\n"
