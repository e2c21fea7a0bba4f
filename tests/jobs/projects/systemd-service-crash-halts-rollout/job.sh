#!/bin/bash
# A player that crashes three seconds after each start reaches one machine, with no health check.
debian13 lobby 2201
debian13 shop 2202

report=$(refused 'player.service has crashed' preflight apply site.yml -e seconds=3)
mentions 'Error: cannot reach https://' echo "$report"
mentions 'untouched: shop' echo "$report"
not grep hunter2 <<<"$report"
not on shop test -e /usr/local/bin/player

# The fix rolls out, although the player is crashing when the apply begins.
apply site.yml --soak 0
on shop pgrep --full '^sleep 1000'
mentions healthy preflight health site.yml
