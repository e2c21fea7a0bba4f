#!/bin/bash
# The card of a working player is cloned for a second one, with its machine ID and host name.
machine dino 2201
machine whale 2202
preflight apply site.yml -t dino
on dino tar -C / -c etc/machine-id etc/hostname home/deploy | on whale tar -C / -x
on whale hostname dino
apply site.yml
prints dino.mp4 on dino cat /home/deploy/playlist
prints whale.mp4 on whale cat /home/deploy/playlist
