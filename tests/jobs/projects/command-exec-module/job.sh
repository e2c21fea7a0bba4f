#!/bin/bash
# An operator copies a file and a folder to two machines without a playbook, and looks first.
machine lobby 2201
apply site.yml
mkdir -p staging/films
cd staging || exit
echo volume=70 >player.conf
echo film >films/a.mp4
everywhere() { preflight exec -t all --become --module "$@"; }

copy='{"src": "player.conf", "dest": "/etc/player.conf", "mode": "0640"}'
mentions "Nothing was changed" everywhere file --params "$copy"
not on lobby test -e /etc/player.conf
everywhere file --params "$copy" --apply --processes 2
prints volume=70 on lobby cat /etc/player.conf
prints 'root 640' on lobby stat -c '%U %a' /etc/player.conf
mentions 'Nothing to do' everywhere file --params "$copy"
mentions 'added /etc/player.conf' preflight changes

printf 'src: films\ndest: /srv/{{ room }}\n' >films.yml
everywhere sync --params films.yml --apply
prints film cat '/srv/Main Hall/a.mp4'
prints film on lobby cat "/srv/Ann's \$5 shop/a.mp4"

preflight exec -t lobby --become-user deploy --module directory --params '{"path": "/tmp/own"}' --apply
prints deploy on lobby stat -c %U /tmp/own
