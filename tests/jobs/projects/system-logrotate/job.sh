#!/bin/bash
# An app's logs are rotated, and the system keeps its other logs for longer.
apply site.yml
echo started >/var/log/player/player.log
logrotate --force /etc/logrotate.d/player
prints started zcat /var/log/player/player.log.1.gz
prints 'root adm 640' stat -c '%U %G %a' /var/log/player/player.log
prints 'rotate 12' grep '^rotate' /etc/logrotate.conf
grep -x compress /etc/logrotate.conf
