#!/bin/bash
# Each CI job builds the site in a fresh clone, and gets the secrets' key from a variable.
machine lobby 2201
echo build/ >.gitignore
echo news-token-5521 | preflight secret encrypt token --from-stdin
PREFLIGHT_AGE_IDENTITY=$(cat ~/.config/preflight/key.txt)
export PREFLIGHT_AGE_IDENTITY CI=true
rm ~/.config/preflight/key.txt
for edition in 1 2; do
    echo "Edition $edition" >page.txt
    commit "Edition $edition"
    git clone -q . "/tmp/runner-$edition"
    (
        cd "/tmp/runner-$edition" || exit
        mkdir build
        cp page.txt build/index.html
        apply site.yml
    )
    prints "Edition $edition" on lobby cat /srv/news/index.html
done
prints news-token-5521 on lobby cat /etc/news.token
