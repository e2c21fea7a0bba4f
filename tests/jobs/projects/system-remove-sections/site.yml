tasks:
  - name: No guest
    file_line: {path: /srv/sshd_config, line: "{{ item }}", ensure: absent}
    for_each: [Match User guest, X11Forwarding no, ForceCommand internal-sftp]
  - name: No database
    file_line: {path: /srv/ssh_config, line: "{{ item }}", ensure: absent}
    for_each: [User bob, HostName db.test, Host db]
  - name: The web server has moved
    file_line: {path: /srv/ssh_config, regex: 'HostName old\.test$', line: HostName new.test}
  - name: The screen stays on
    file_line:
      path: /boot/firmware/cmdline.txt
      regex: '^(?!.*(?<!\S)consoleblank=0(?!\S))(.+)$'
      replace: '\1 consoleblank=0'
