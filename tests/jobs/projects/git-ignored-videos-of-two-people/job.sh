#!/bin/bash
# Git ignores the videos, and a colleague who has only a new one does not delete the others.
mkdir films
touch films/.gitkeep
echo '*.mp4' >.gitignore
commit 'Add the playbook'
git clone --quiet . ~/colleague
head -c 50K /dev/urandom >films/whales.mp4
apply site.yml

cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
head -c 50K /dev/urandom >films/sharks.mp4
apply site.yml
prints $'sharks.mp4\nwhales.mp4' ls /srv/films
