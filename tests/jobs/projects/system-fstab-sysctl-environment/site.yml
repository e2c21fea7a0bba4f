become: true
tasks:
  - name: No swap
    file_line:
      path: /etc/fstab
      regex: '^([^#\n].*\sswap\s.*)$'
      replace: '# \1'
  - name: Cache in memory
    file_line:
      path: /etc/fstab
      line: tmpfs /srv/cache tmpfs size=64m 0 0
      like: tmpfs /srv/cache *
  - name: Swappiness
    file_line:
      path: /etc/sysctl.d/90-kiosk.conf
      line: vm.swappiness=10
      like: vm.swappiness=*
  - name: Exhibit name
    file_line:
      path: /etc/environment
      line: EXHIBIT=minerals
      like: EXHIBIT=*
