tasks:
  - name: Wi-Fi settings
    file:
      dest: /srv/{{ target.name }}/wifi.json
      content: "{{ wifi | to_json }}"
      mode: "0600"
  - name: Notice
    file:
      dest: /srv/{{ target.name }}/notice.txt
      content: "Network: {{ wifi.ssid }}"
