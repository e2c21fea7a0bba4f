#!/bin/bash
# One role reads another role's defaults, and the playbook's handler reacts to a whole role.
apply site.yml
prints kiosk stat -c %U /home/kiosk/player.conf
prints 'rotation=90' cat /home/kiosk/player.conf
prints restarted cat /var/log/player-restarts
