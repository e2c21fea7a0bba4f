#!/bin/bash
# Somebody who forgot to pull cannot undo a colleague's change, and succeeds after the pull.
commit 'Add the prices'
git clone --quiet . ~/colleague
cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
sed -i s/12/14/ prices.txt
commit 'Raise the price'
apply site.yml

cd ~/project || exit
export USER=root
echo 'Closed on Mondays' >hours.txt
commit 'Close on Mondays'
refused pull preflight apply site.yml
prints 'Adults 14' cat /srv/info/prices.txt
git pull --quiet --rebase ~/colleague main
apply site.yml
prints $'Closed on Mondays\nAdults 14' cat /srv/info/hours.txt /srv/info/prices.txt
