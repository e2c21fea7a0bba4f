tasks:
  - name: Configuration files
    sync:
      src: etc
      dest: /etc
  - name: Enable the timer
    symlink:
      path: /etc/systemd/system/timers.target.wants/report.timer
      to: ../report.timer
