#!/bin/bash
# A new build replaces the old one, but the settings and scores on the machine stay.
mkdir -p game/lib
echo 'console.log(1)' >game/main.js
echo old >game/lib/legacy.js
echo '{"volume": 50}' >game/settings.json
tar -czf game.tar.gz -C game .
apply site.yml
echo '{"volume": 20}' >/opt/game/settings.json
mkdir /opt/game/scores
echo 900 >/opt/game/scores/best

echo 'console.log(2)' >game/main.js
rm -r game/lib
tar -czf game.tar.gz -C game .
apply site.yml
prints 2 node /opt/game/main.js
prints 20 jq .volume /opt/game/settings.json
prints 900 cat /opt/game/scores/best
not test -e /opt/game/lib
