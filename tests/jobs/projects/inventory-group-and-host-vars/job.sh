#!/bin/bash
# Defaults, a group and one host each set a part of the player's settings.
apply site.yml
prints '["de",70,false]' jq -c '[.language, .volume, .subtitles]' /srv/lobby/player.json
prints '["de",30,false]' jq -c '[.language, .volume, .subtitles]' /srv/gallery-1/player.json
prints '["no",30,true]' jq -c '[.language, .volume, .subtitles]' /srv/gallery-2/player.json
