#!/bin/bash
# Each pipeline builds the site in a fresh clone, and a withdrawn page goes offline.
machine web 2201
export CI=true
pipeline() {
    git clone --quiet ~/project ~/"runner-$1"
    cd ~/"runner-$1" || exit
    mkdir dist
    cp pages/* dist/
    apply site.yml
    cd ~/project || exit
}
echo dist/ >.gitignore
commit 'Add the site'
pipeline 1

git rm --quiet pages/jobs.html
commit 'The position is filled'
pipeline 2
prints index.html on web ls /srv/www
