#!/bin/bash
# Put a token into an existing .env file, and keep its other lines.
mkdir -p /srv/bot
printf 'PORT=3000\nAPI_TOKEN=changeme\n' >/srv/bot/.env
echo 'tok 91&ab-77' | preflight secret encrypt api --from-stdin
preflight check site.yml >check.txt
not grep 91.ab check.txt
apply site.yml
prints $'3000\ntok 91&ab-77' sh -c 'set -a; . /srv/bot/.env; printenv PORT API_TOKEN'
