#!/bin/bash
# Names are added to /etc/hosts, a server gets a new address, and an old name is removed.
printf '192.0.2.5\tnas\n192.0.2.6 nas-backup\n192.0.2.99 oldprinter\n' >>/etc/hosts
apply site.yml
mentions 192.0.2.50 getent hosts nas
mentions 192.0.2.6 getent hosts nas-backup
mentions 192.0.2.21 getent hosts projector-2
not grep oldprinter /etc/hosts
getent hosts localhost
