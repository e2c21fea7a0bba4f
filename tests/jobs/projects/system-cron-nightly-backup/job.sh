#!/bin/bash
# A backup script runs each night as its own account, and a job that was added by hand stays.
useradd --create-home archivist
echo '@reboot /usr/bin/true' | crontab -u archivist -
apply site.yml
mentions '@reboot /usr/bin/true' crontab -u archivist -l
mentions '30 2 * * * /usr/local/bin/backup' crontab -u archivist -l
mentions 'MAILTO=' crontab -u archivist -l
runuser -u archivist -- /usr/local/bin/backup
mentions hostname tar -tf /var/backups/site/etc.tar.gz

apply site.yml -e hour=4
prints 1 grep -c /usr/local/bin/backup <(crontab -u archivist -l)
mentions '30 4 * * *' crontab -u archivist -l
