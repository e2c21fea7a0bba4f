#!/bin/bash
# What 0.19.0 has shared from Bob's account guides Ana's apply after the upgrade.
become_colleague bob
echo video >videos/bob.mp4
old apply site.yml
set_volume 10
on lobby touch /run/player-hangs
not old apply site.yml
on lobby rm /run/player-hangs

become_colleague ana
refused newer_commit preflight apply site.yml
git pull --quiet ~/bob main
apply site.yml
prints $'restart\nrestart' on lobby cat /var/log/player
prints $'bob.mp4\nplaylist.txt' on lobby ls /srv/videos
preflight changes --refresh --output json >/run/changes.json
mentions '"user": "bob"' cat /run/changes.json
mentions '"outcome": "failed"' cat /run/changes.json
