tasks:
  - name: Projectors
    for_each:
      - 192.0.2.20 projector-1
      - 192.0.2.21 projector-2
    file_line:
      path: /etc/hosts
      line: "{{ item }}"
  - name: The file server has moved
    file_line:
      path: /etc/hosts
      regex: '\snas$'
      line: 192.0.2.50 nas
  - name: The printer is gone
    file_line:
      path: /etc/hosts
      regex: oldprinter
      ensure: absent
