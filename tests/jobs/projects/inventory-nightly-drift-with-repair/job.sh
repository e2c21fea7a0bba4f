#!/bin/bash
# A nightly check finds drift although one machine is off, and leaves alone one that is under repair.
machine lobby 2201
machine cinema 2203
apply site.yml --allow-offline
not on cinema test -e /srv/notice.txt
mentions 'cinema (new disk)' preflight check site.yml --exit-code --allow-offline

on lobby rm /srv/notice.txt
code=0
preflight check site.yml --exit-code --allow-offline || code=$?
prints 4 echo "$code"
