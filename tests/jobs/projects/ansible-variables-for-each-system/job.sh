#!/bin/bash
# A role picks its paths and tasks by the family of the operating system.
apply site.yml
prints www-data stat -c %G /var/www/status.txt
prints "Debian $(cut -d . -f 1 /etc/debian_version) on $(uname -m)" cat /var/www/status.txt
test -e /etc/default/status
not test -e /etc/sysconfig/status
