#!/bin/bash
# A nightly apply succeeds although one machine is off, and that machine catches up later.
machine lobby 2201
apply site.yml --allow-offline
prints 'Open until 18:00' on lobby cat /srv/notice.txt

machine basement 2202
apply site.yml --allow-offline
prints 'Open until 18:00' on basement cat /srv/notice.txt
