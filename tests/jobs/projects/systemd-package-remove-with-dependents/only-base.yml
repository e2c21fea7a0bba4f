become: true
tasks:
  - name: No files for cron
    system_package: {packages: [{name: cron-daemon-common, ensure: absent}]}
