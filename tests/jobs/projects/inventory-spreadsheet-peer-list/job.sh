#!/bin/bash
# Read the machines from a spreadsheet, and tell each about the others.
machine lobby 2201
machine hall 2202
apply site.yml
prints "hall floor 2" on lobby cat /etc/peers
prints "lobby floor 0" on hall cat /etc/peers
on hall test -f /srv/notice.txt
not on lobby test -e /srv/notice.txt
