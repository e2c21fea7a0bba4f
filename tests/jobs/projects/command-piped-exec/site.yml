tasks:
  - name: Settings
    file: {dest: /etc/app.conf, content: "old\n"}
