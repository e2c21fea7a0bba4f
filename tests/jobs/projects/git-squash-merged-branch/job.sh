#!/bin/bash
# A branch is tried on the machine, squashed into main, and then applied from a colleague's clone.
commit 'Add the player'
git switch --quiet --create quieter
sed -i s/70/50/ player.conf
commit 'Lower the volume'
sed -i s/50/40/ player.conf
commit 'Lower the volume further'
apply site.yml

git switch --quiet main
git merge --squash quieter
commit 'Make the player quieter'
git branch -D quieter
git clone --quiet "file://$PWD" ~/colleague
cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
echo loop=true >>player.conf
commit 'Repeat the video'
apply site.yml
prints $'volume=40\nloop=true' cat /etc/player.conf
