#!/bin/bash
# Try a setting on staging before production gets its own value.
machine lobby 2201
machine hall 2202
apply site.yml -t staging
prints '{"debug":true,"volume":70}' on lobby jq -c . /etc/player.json
not on hall test -e /etc/player.json
apply site.yml -t production
prints '{"debug":false,"volume":70}' on hall jq -c . /etc/player.json
