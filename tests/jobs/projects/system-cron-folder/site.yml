tasks:
  - name: Cleanup jobs
    for_each:
      - name: thumbnails
        schedule: "*/15 8-18 * * 1-5"
        user: www-data
        job: find /var/cache/thumbs -mmin +60 -delete
      - name: list of packages
        schedule: "@weekly"
        job: dpkg -l > /var/backups/packages-$(date +%F).txt
    cron:
      file: cleanup
      name: "{{ item.name }}"
      schedule: "{{ item.schedule }}"
      user: "{{ item.user | default('root') }}"
      job: "{{ item.job }}"
  - name: Daily report
    file:
      dest: /etc/cron.daily/disk-report
      mode: "0755"
      content: |
        #!/bin/sh
        df -h
  - name: Retire the old job
    file:
      dest: /etc/cron.d/old-cleanup
      ensure: absent
