#!/bin/bash
# Copy films with ordinary names, and rebuild the playlist when they change.
machine lobby 2201
mkdir films
head -c 2000000 /dev/urandom >"films/01 Café (final).mp4"
head -c 100000 /dev/urandom >"films/02 Tom & Anna's.mp4"
apply site.yml
mv "films/01 Café (final).mp4" "films/03 Café.mp4"
apply site.yml
prints $'/srv/films/02 Tom & Anna\'s.mp4\n/srv/films/03 Café.mp4' on lobby cat /srv/playlist.m3u
on lobby cat "/srv/films/03 Café.mp4" | cmp - "films/03 Café.mp4"
