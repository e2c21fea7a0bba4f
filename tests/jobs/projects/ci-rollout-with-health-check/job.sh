#!/bin/bash
# A merge goes to one machine at a time, and a broken file never reaches the second machine.
machine one 2201
machine two 2202
export CI=true
commit 'Add the settings'
apply site.yml

echo '{"volume": 70,}' >settings.json
commit 'Raise the volume'
not preflight apply site.yml
not on one jq . /etc/player.json
prints 50 on two jq .volume /etc/player.json
