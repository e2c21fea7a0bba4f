#!/bin/bash
# A handler runs once for two changes, even if the first apply fails before it gets there.
not preflight apply site.yml
not test -e /var/log/restarts
touch /etc/player.licence
apply site.yml
prints 'volume=70 rotate=90' cat /var/log/restarts
