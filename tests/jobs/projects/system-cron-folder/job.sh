#!/bin/bash
# Cleanup jobs go into /etc/cron.d and /etc/cron.daily, and an old job is retired.
echo '0 1 * * * root /opt/old/cleanup' >/etc/cron.d/old-cleanup
apply site.yml
crontab -n /etc/cron.d/cleanup
grep -E '^\*/15 8-18 \* \* 1-5\s+www-data\s+find /var/cache/thumbs' /etc/cron.d/cleanup
grep -F 'date +\%F' /etc/cron.d/cleanup
mentions /etc/cron.daily/disk-report run-parts --test /etc/cron.daily
not test -e /etc/cron.d/old-cleanup
