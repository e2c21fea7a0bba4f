#!/bin/bash
# Commands decide by their output and exit code whether they have changed something or failed.
apply site.yml
prints main git -C /srv/repository.git config init.defaultBranch
prints 1 grep -c 'audit=on' /etc/exhibit.conf
prints 'no player' cat /etc/player-state
