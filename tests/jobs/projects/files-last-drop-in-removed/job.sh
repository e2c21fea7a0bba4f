#!/bin/bash
# A commit removes the last file of a folder, and a CI job applies that from a fresh clone.
mkdir notices
touch notices/.gitkeep
echo 'Closed on Monday' >notices/monday.txt
commit 'Add a notice'
preflight apply site.yml

rm notices/monday.txt
commit 'Remove the notice'
git clone --quiet . ~/ci
cd ~/ci || exit
apply site.yml
prints .gitkeep ls -A /srv/notices
