#!/bin/bash
# Two colleagues take turns to publish from their own clones.
machine lobby 2201
commit Start
apply site.yml
git clone -q . /tmp/colleague
(
    cd /tmp/colleague || exit
    echo Concert >pages/event.html
    commit "Add the concert"
    apply site.yml
)
git pull -q --ff-only /tmp/colleague
git rm -q pages/event.html
echo Closed >pages/index.html
commit "The concert is over"
preflight apply site.yml
prints index.html on lobby ls /srv/pages
prints Closed on lobby cat /srv/pages/index.html
