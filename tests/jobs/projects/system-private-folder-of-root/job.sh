#!/bin/bash
# Folders with the mode 0600 work for root. For any other owner, that mode is refused.
machine server 2201
apply site.yml
prints $'600 root\n600 root' on server stat -c '%a %U' /etc/backup /var/backups/db
prints 'keep=7' on server cat /etc/backup/settings
not on server runuser -u deploy -- cat /etc/backup/settings

on server install -d -o deploy /srv/existing
for playbook in owner.yml home.yml login.yml existing.yml; do
    refused '--ignore-warning folder_not_searchable' preflight apply $playbook
done
on server test ! -e /srv/private -a ! -e /home/deploy/private -a ! -e /tmp/private
prints 755 on server stat -c %a /srv/existing
sed -i s/0600/0700/ owner.yml
apply owner.yml
on server runuser -u deploy -- touch /srv/private/notes
