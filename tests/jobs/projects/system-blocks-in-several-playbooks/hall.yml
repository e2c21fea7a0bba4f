import: [common.yml]
vars:
  room: hall
tasks:
  - name: Equal
    file_line: {path: /etc/equal.conf, block: clock 1}
  - name: Moved
    file_line: {path: /etc/moved.conf, block: sounds 2}
