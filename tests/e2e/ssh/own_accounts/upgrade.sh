#!/bin/bash
# What 0.18.0 has left in Ana's home is shared by her next apply, even if that changes nothing.
become_colleague ana
echo video >videos/ana.mp4
old apply site.yml
set_volume 10
on lobby touch /run/player-hangs
not old apply site.yml
on lobby rm /run/player-hangs
before=$(on lobby sh -c 'cat ~ana/.local/state/preflight-tui/notes/*')

preflight check site.yml
not on lobby test -e /var/lib/preflight-tui
mentions 'Nothing to do' preflight apply name.yml
prints "$before" on lobby sh -c 'cat ~ana/.local/state/preflight-tui/notes/*'

become_colleague bob
refused newer_commit preflight apply site.yml
git pull --quiet ~/ana main
apply site.yml
prints $'restart\nrestart' on lobby cat /var/log/player
prints $'ana.mp4\nplaylist.txt' on lobby ls /srv/videos
preflight changes --refresh --output json >/run/changes.json
mentions '"user": "ana"' cat /run/changes.json
mentions '"outcome": "failed"' cat /run/changes.json
