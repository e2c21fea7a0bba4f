tasks:
  - name: Player settings
    for_each:
      - {section: video, key: enabled, value: true}
      - {section: video, key: width, value: 1920}
      - {section: audio, key: enabled, value: false}
      - {section: audio, key: device, value: hdmi}
    file_line:
      path: /etc/player.ini
      after: "[{{ item.section }}]"
      like: "{{ item.key }} = *"
      line: "{{ item.key }} = {{ item.value }}"
