become: true
tasks:
  - name: No report
    cron: {name: report, user: archivist, ensure: absent}
  - name: No log
    cron: {name: start, file: exhibit, ensure: absent}
