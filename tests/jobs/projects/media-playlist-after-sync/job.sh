#!/bin/bash
# The playlist is rebuilt whenever the music changes.
mkdir music
for name in 01-morning 02-noon; do head -c 20K /dev/urandom >"music/$name.mp3"; done
apply site.yml
prints $'01-morning.mp3\n02-noon.mp3' cat /srv/music/all.m3u

mv music/02-noon.mp3 music/02-evening.mp3
apply site.yml
prints $'01-morning.mp3\n02-evening.mp3' cat /srv/music/all.m3u
