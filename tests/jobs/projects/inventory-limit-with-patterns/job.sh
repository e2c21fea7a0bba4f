#!/bin/bash
# A change goes to one floor first, except for one machine, and then to the whole building.
apply site.yml -t 'upstairs,!*-2'
prints hall-1 ls /srv/screens
apply site.yml -t museum
prints $'hall-1\nhall-2\nshop' ls /srv/screens
prints 20 cat /srv/screens/hall-2
prints 60 cat /srv/screens/shop
