tasks:
  - name: Configure the monitor
    file:
      content_template: monitor.json.j2
      dest: /etc/monitor.json
      validate: [jq, empty, "%s"]
