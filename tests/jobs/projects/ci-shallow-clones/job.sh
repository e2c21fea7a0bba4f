#!/bin/bash
# Each pipeline has a clone of depth 1, as CI systems make by default.
export CI=true
pipeline() {
    rm -rf ~/runner
    git clone --quiet --depth 1 "file://$HOME/project" ~/runner
    (cd ~/runner && git checkout --quiet --detach && apply site.yml)
}
commit 'Add the banner'
pipeline
for month in February March; do
    echo "$month" >banner.txt
    commit "Update the banner for $month"
done
pipeline
prints March cat /srv/banner.txt
