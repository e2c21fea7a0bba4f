vars:
  player: {volume: 80}
  screen: {output: HDMI-1}
tasks:
  - name: Write the settings
    when: "'dbservers' not in target.groups and 'pi5' not in target.groups and 'hall_b' not in target.groups"
    file:
      dest: /etc/player.conf
      content: "{{ db_host }} {{ player.volume }} {{ screen.output }} {{ screen | tojson }}"
