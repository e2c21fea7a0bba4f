tasks:
  - name: Write the options
    file:
      dest: /etc/sysconfig/status
      content: ENABLED=1
