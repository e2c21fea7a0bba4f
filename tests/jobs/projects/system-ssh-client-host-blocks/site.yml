vars:
  servers:
    - name: nas
      port: 2222
    - name: backup
      port: 2223
tasks:
  - name: Hosts
    for_each: "{{ servers }}"
    file_line:
      path: /srv/anna/.ssh/config
      marker: "# {mark} {{ item.name }}"
      block: |
        Host {{ item.name }}
            HostName 127.0.0.1
            Port {{ item.port }}
            User archive
  - name: Keep connections alive
    file_line:
      path: /srv/anna/.ssh/config
      line: ServerAliveInterval 30
