#!/bin/bash
# A video outside the project is replaced by a much shorter cut, and expired files are removed.
mkdir -p /mnt/nas /srv/loop/christmas
head -c 3M /dev/urandom >/mnt/nas/loop.mp4
touch /srv/loop/christmas/snow.mp4 /srv/loop/sale.mp4
apply site.yml
prints loop.mp4 ls /srv/loop

head -c 40K /dev/urandom >/mnt/nas/loop.mp4
apply site.yml
cmp /mnt/nas/loop.mp4 /srv/loop/loop.mp4
