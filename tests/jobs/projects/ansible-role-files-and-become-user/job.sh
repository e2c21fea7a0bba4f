#!/bin/bash
# A role copies its files for a service account, which then makes its own SSH key.
machine server 2201
apply site.yml
mentions ED25519 on server ssh-keygen -lf /var/lib/mirror/.ssh/id_ed25519
prints 'mirror 600' on server stat -c '%U %a' /var/lib/mirror/.ssh/id_ed25519
prints '*.tmp' on server runuser -u mirror -- cat /var/lib/mirror/rules/exclude.txt
prints "$(on server cat /var/lib/mirror/.ssh/id_ed25519.pub)" on server cat /etc/mirror.pub
