tasks:
  - name: Settings
    for_each:
      - section: audio
        key: enabled
        value: "off"
      - section: video
        key: enabled
        value: "on"
      - section: audio
        key: device
        value: hdmi
    file_line:
      path: /etc/player.ini
      after: "[{{ item.section }}]"
      like: "{{ item.key }} = *"
      line: "{{ item.key }} = {{ item.value }}"
