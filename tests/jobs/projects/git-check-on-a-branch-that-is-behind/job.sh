#!/bin/bash
# The job of a pull request checks a branch that began before the commit on the machine.
commit 'Open the shop'
git clone --quiet . ../request
sed -i s/five/seven/ site.yml
commit 'Raise the prices'
apply site.yml
cd ../request || exit
git checkout --quiet -b hours
sed -i s/mornings/evenings/ site.yml
commit 'Open in the evening'
git fetch --quiet
mentions 'an apply would be refused' preflight check site.yml
refused newer_commit preflight apply site.yml
prints seven cat /srv/prices
