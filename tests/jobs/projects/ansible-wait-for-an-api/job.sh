#!/bin/bash
# A task retries until an API is ready, and later tasks use its JSON answer.
mkdir /srv/api
echo '{"status": "ready", "rooms": [{"name": "lobby", "open": true}, {"name": "attic", "open": false}]}' >/srv/api/state
serve /srv/api 8000
apply site.yml
prints lobby cat /etc/open-rooms
