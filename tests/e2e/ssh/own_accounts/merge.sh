#!/bin/bash
# Both have used 0.18.0, and Bob upgrades first. Ana's video and pending restart survive that.
become_colleague bob
old apply site.yml
become_colleague ana
echo video >videos/ana.mp4
old apply site.yml
set_volume 10
on lobby touch /run/player-hangs
not old apply site.yml
on lobby rm /run/player-hangs
become_colleague bob
git pull --quiet ~/ana main
echo video >videos/bob.mp4
echo '{become: true, tasks: [{sync: {src: videos, dest: /srv/videos}}]}' >videos.yml
old apply videos.yml
preflight apply videos.yml

become_colleague ana
apply name.yml

become_colleague bob
preflight apply site.yml
prints $'restart\nrestart' on lobby cat /var/log/player
prints $'ana.mp4\nbob.mp4\nplaylist.txt' on lobby ls /srv/videos

# A later apply with 0.18.0 is shared too.
become_colleague ana
set_volume 30
old apply site.yml
preflight apply name.yml
become_colleague bob
refused newer_commit preflight apply site.yml
