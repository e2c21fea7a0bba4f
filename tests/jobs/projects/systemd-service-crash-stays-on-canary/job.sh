#!/bin/bash
# A crashing change reaches no second machine by a review or a repeated apply, and leaks no secret.
debian13 lobby 2201
debian13 shop 2202
preflight secret identity generate
echo licence-5520-1187 | preflight secret encrypt licence --from-stdin
apply site.yml --soak 0

preflight check site.yml -e seconds=3 --save ~/review.json
refused 'has expired' preflight apply --reviewed ~/review.json --processes 2
refused unhealthy preflight apply site.yml -e seconds=3
on shop pgrep --full '^sleep 1000'
refused 'has expired' preflight health site.yml
not grep -r licence-5520 .preflight
