#!/bin/bash
# A machine downloads each video of a list, and gets a playlist in the same order.
machine player 2201
mkdir /srv/cdn
head -c 300K /dev/urandom >/srv/cdn/night.mp4
head -c 300K /dev/urandom >'/srv/cdn/open day.mp4'
serve /srv/cdn 8000
apply site.yml
on player cmp '/srv/films/open day.mp4' - <'/srv/cdn/open day.mp4'
on player cmp /srv/films/night.mp4 - </srv/cdn/night.mp4
prints $'#EXTM3U\n/srv/films/open day.mp4\n/srv/films/night.mp4' on player cat /srv/films/playlist.m3u
