import: [common.yml]
vars:
  room: lobby
tasks:
  - name: Renamed
    file_line: {path: /etc/renamed.conf, block: films 1}
  - name: Equal
    file_line: {path: /etc/equal.conf, block: clock 1}
  - name: Moved
    file_line: {path: /etc/moved.conf, block: sounds 1}
