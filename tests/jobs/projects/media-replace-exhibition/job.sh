#!/bin/bash
# All videos of the old exhibition are replaced by those of the new one.
machine player 2201
mkdir films
for name in dinosaurs fossils volcanoes; do head -c 200K /dev/urandom >"films/$name.mp4"; done
apply site.yml

rm films/*
head -c 300K /dev/urandom >films/oceans.mp4
apply site.yml
prints oceans.mp4 on player ls /srv/films
on player cmp /srv/films/oceans.mp4 - <films/oceans.mp4
