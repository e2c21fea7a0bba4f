vars:
  monitor_overrides:
    log:
      level: debug
tasks:
  - uses: monitor
