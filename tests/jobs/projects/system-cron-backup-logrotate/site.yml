become: true
vars:
  hour: 3
tasks:
  - name: No mail
    cron:
      variable: MAILTO
      value: ""
  - name: Backup
    cron:
      name: backup
      schedule: "15 {{ hour }} * * *"
      job: tar -czf /var/backups/etc-$(date +%F).tgz /etc >>/var/log/backup.log 2>&1
  - name: Rotation
    file:
      dest: /etc/logrotate.d/backup
      content: |
        /var/log/backup.log {
            su root root
            weekly
            rotate 4
            missingok
        }
      validate: [logrotate, -d, "%s"]
