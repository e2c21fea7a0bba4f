#!/bin/bash
# One job saves a review, and a second job applies it from a fresh clone after the approval.
machine server 2201
export CI=true
commit 'Add the news'
git clone --quiet . ~/plan-job
git clone --quiet . ~/apply-job
cd ~/plan-job || exit
preflight check site.yml --save ~/review.json
not on server test -e /srv/news

cd ~/apply-job || exit
preflight apply --reviewed ~/review.json
prints opening.txt on server cat /srv/news-index
prints editor on server stat -c %U /srv/news/opening.txt
apply site.yml
