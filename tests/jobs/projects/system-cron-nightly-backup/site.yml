vars:
  hour: 2
tasks:
  - name: Folder
    directory:
      path: /var/backups/site
      owner: archivist
      mode: "0700"
  - name: Script
    file:
      dest: /usr/local/bin/backup
      mode: "0755"
      content: |
        #!/bin/bash
        paths=(hostname hosts)
        echo "Saving ${#paths[@]} files on $(date +%F)"
        tar -czf /var/backups/site/etc.tar.gz -C /etc "${paths[@]}"
  - name: Mail
    cron:
      user: archivist
      variable: MAILTO
      value: ops@example.org
  - name: Nightly backup
    cron:
      name: backup
      user: archivist
      schedule: 30 {{ hour }} * * *
      job: /usr/local/bin/backup >/dev/null 2>&1
