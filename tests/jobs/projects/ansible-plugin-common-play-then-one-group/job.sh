#!/bin/bash
# A play for all machines comes before a play for the only database, whose keywords cannot matter.
machine lobby 2201
machine store 2202
apply site.yml
prints Museum on lobby cat /etc/motd
prints store on store cat /etc/primary
not on lobby test -e /etc/primary
