#!/bin/bash
# An operator uses each machine's own variables in a command, whatever characters they have.
machine lobby 2201
apply site.yml
preflight exec -t all --become --template -e year=2027 -- mkdir -p '/srv/{{ room }}/{{ year }}'
test -d '/srv/Main Hall/2027'
on lobby test -d "/srv/Ann's \$5 shop/2027"

preflight exec -t all --template -- 'grep -q absent /etc/passwd; echo {{ room | quote }} >/tmp/room'
prints "Ann's \$5 shop" on lobby cat /tmp/room

preflight exec -t all --become --template -- rm -r '/srv/{{ room }}'
not test -e '/srv/Main Hall'
refused blank_path preflight exec -t all --become --template -e room= -- rm -r '/srv/{{ room }}'
on lobby test -d /srv/films
