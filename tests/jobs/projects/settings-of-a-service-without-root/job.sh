#!/bin/bash
# A login that is not in a service's group updates the service's settings, without sudo if it can.
machine lobby 2201
on lobby install -d -o deploy -g deploy /srv/player
on lobby install -d -o deploy -g daemon -m 2755 /srv/player/shared
on lobby install -o deploy -g daemon -m 644 /dev/null /srv/player/public.conf
for name in shared/player retired private; do
    on lobby install -o deploy -g daemon -m 640 /dev/null "/srv/player/$name.conf"
done

apply site.yml
prints volume=70 on lobby runuser -u daemon cat /srv/player/public.conf
prints volume=70 on lobby runuser -u daemon cat /srv/player/shared/player.conf
prints 'deploy 640' on lobby stat -c '%G %a' /srv/player/retired.conf

# The service reads this file only through its group. The refusal advises become.
refused owner_not_kept preflight apply private.yml
prints 'daemon 640 0' on lobby stat -c '%G %a %s' /srv/player/private.conf
echo 'become: true' >>private.yml
apply private.yml
prints volume=70 on lobby runuser -u daemon cat /srv/player/private.conf
