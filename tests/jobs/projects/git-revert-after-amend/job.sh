#!/bin/bash
# Apply a draft, amend its commit, and later revert it from a second clone.
machine lobby 2201
commit Start
echo Closd >motd
commit "Announce the closure"
apply site.yml
echo Closed >motd
git commit -qa --amend --no-edit
preflight apply site.yml
prints Closed on lobby cat /etc/motd
git clone -q . /tmp/colleague
cd /tmp/colleague || exit
git revert --no-edit HEAD
apply site.yml
prints Welcome on lobby cat /etc/motd
