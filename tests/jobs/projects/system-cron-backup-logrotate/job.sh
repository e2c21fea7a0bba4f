#!/bin/bash
# Schedule a nightly backup, rotate its log, and later move its hour.
machine lobby 2201
apply site.yml
apply site.yml -e hour=4
on lobby crontab -l >crontab.txt
prints 1 grep -c 'tar -czf' crontab.txt
grep '^15 4 .*\\%F' crontab.txt
mentions "4 rotations" on lobby logrotate -d /etc/logrotate.d/backup
