tasks:
  - name: Screen settings
    for_each:
      - {line: "[screen]", after: "volume=100"}
      - {line: "width=800", after: "[screen]"}
    file_line:
      path: /etc/player.ini
      line: "{{ item.line }}"
      after: "{{ item.after }}"
