tasks:
  - name: Shared
    file_line: {path: /etc/shared.conf, block: "{{ room }}"}
