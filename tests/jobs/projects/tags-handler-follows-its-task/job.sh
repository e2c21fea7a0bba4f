#!/bin/bash
# During opening hours the settings are reloaded, and the restart waits for the next apply.
preflight apply site.yml --tags config --skip-tags restart
prints volume=1 cat /run/player.loaded
not test -e /run/player.running
not test -e /etc/player.motd
apply site.yml
prints volume=1 cat /run/player.running
