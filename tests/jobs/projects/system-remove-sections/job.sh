#!/bin/bash
# Remove sections of SSH's files, move a host, and add an option to a Pi's kernel.
mkdir -p /srv /boot/firmware
printf '%s\n' 'X11Forwarding no' 'Match User guest' ' X11Forwarding no' ' ForceCommand internal-sftp' >/srv/sshd_config
printf '%s\n' 'Host web' ' HostName old.test' ' User bob' 'Host db' ' HostName db.test' ' User bob' >/srv/ssh_config
echo 'console=tty1 rootwait' >/boot/firmware/cmdline.txt
refused '^(?!.*(?<!\S)consoleblank=0(?!\S))(.+)$' preflight apply second-line.yml
apply site.yml
prints 'X11Forwarding no' cat /srv/sshd_config
prints $'Host web\n HostName new.test\n User bob' cat /srv/ssh_config
prints 'console=tty1 rootwait consoleblank=0' cat /boot/firmware/cmdline.txt
