#!/bin/bash
# A screen gets the videos that all rooms share and those of its own room, in one folder.
mkdir -p films/common films/lobby films/cinema
for name in common/logo lobby/welcome cinema/feature; do head -c 20K /dev/urandom >"films/$name.mp4"; done
apply site.yml
prints $'logo.mp4\nwelcome.mp4' ls /srv/films
cmp films/lobby/welcome.mp4 /srv/films/welcome.mp4
