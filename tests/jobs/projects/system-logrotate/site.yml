vars:
  keep_days: 14
tasks:
  - name: Log folder
    directory:
      path: /var/log/player
  - name: Rotate the player's logs
    file:
      dest: /etc/logrotate.d/player
      content: |
        /var/log/player/*.log {
            daily
            rotate {{ keep_days }}
            compress
            missingok
            create 0640 root adm
        }
      validate: [logrotate, -d, "%s"]
  - name: Keep logs for twelve weeks
    file_line:
      path: /etc/logrotate.conf
      like: rotate *
      line: rotate 12
  - name: Compress old logs
    file_line:
      path: /etc/logrotate.conf
      regex: ^#?compress$
      line: compress
