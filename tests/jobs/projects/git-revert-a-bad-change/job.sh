#!/bin/bash
# A colleague reverts a bad commit in another clone, and the old pages come back.
commit 'Add the site'
echo Wlecome >pages/index.html
git mv pages/map.html pages/plan.html
commit 'Redesign the site'
apply site.yml

git clone --quiet . ~/colleague
cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
git revert --no-edit HEAD
apply site.yml
diff -r pages /srv/www
prints Welcome cat /srv/www/index.html
