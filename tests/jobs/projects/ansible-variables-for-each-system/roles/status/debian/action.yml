tasks:
  - name: Write the options
    file:
      dest: /etc/default/status
      content: ENABLED=1
