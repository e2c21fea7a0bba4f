#!/bin/bash
# Two colleagues publish from their own clones, and the second one withdraws a page.
machine web 2201
commit 'Add the site'
git clone --quiet . ~/colleague
apply site.yml

cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
git rm --quiet pages/offer.html
echo Events >pages/events.html
commit 'Replace the offer with the events'
apply site.yml
prints $'events.html\nindex.html' on web ls /srv/www

cd ~/project || exit
export USER=root
git pull --quiet ~/colleague main
preflight check site.yml --exit-code
