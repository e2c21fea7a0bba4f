#!/bin/bash
# The results of a loop decide which old files are moved to their new place.
echo kept >/etc/player.conf
apply site.yml
prints player.conf ls /etc/exhibit
prints kept cat /etc/exhibit/player.conf
not test -e /etc/player.conf
