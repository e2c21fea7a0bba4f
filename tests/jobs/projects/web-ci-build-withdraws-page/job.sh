#!/bin/bash
# Each CI job builds in a fresh clone. A withdrawn page goes, and other people's videos stay.
printf '%s\n' dist/ videos/ >.gitignore
commit 'Add the site'
git clone --quiet . ~/ci

mkdir dist videos
echo first | tee dist/{index.html,offer.html,offer.jpg,tour.mp4} videos/{a.mp4,poster.jpg}
preflight apply site.yml

cd ~/ci || exit
mkdir dist videos
echo second | tee dist/index.html videos/b.mp4
apply site.yml
prints $'index.html\ntour.mp4' ls /srv/www
prints second cat /srv/www/index.html
prints $'a.mp4\nb.mp4\nposter.jpg' ls /srv/videos
