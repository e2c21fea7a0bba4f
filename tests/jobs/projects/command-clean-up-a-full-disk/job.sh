#!/bin/bash
# Bash scripts tidy up a machine whose /tmp is full, and whose login has a private home and a locale.
machine lobby 2201
on lobby useradd -m kiosk
on lobby touch /home/kiosk/old.log
on lobby chmod 700 /home/deploy
on lobby sh -c 'echo export LC_ALL=C.UTF-8 >/home/deploy/.bashrc'
on lobby mount -t tmpfs -o size=64k none /tmp
not on lobby sh -c 'cat /dev/zero >/tmp/junk'
on lobby chown deploy /tmp/junk
apply site.yml
not on lobby test -e /tmp/junk
not on lobby test -e /home/kiosk/old.log
prints Café on lobby cat /home/kiosk/title
