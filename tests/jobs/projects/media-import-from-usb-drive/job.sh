#!/bin/bash
# Photos are copied from a USB drive if one is plugged in, for a player with its own account.
apply site.yml
prints '' ls /home/player/Pictures

mkdir -p /media/usb/DCIM
head -c 50K /dev/urandom >/media/usb/DCIM/IMG_0001.JPG
apply site.yml
runuser -u player -- cmp /media/usb/DCIM/IMG_0001.JPG /home/player/Pictures/IMG_0001.JPG
prints player stat -c %U /home/player/Pictures/IMG_0001.JPG
