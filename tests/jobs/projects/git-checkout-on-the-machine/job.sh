#!/bin/bash
# A machine runs an app from a Git repository, first at a tag and then at the newest commit.
machine server 2201
mkdir ~/app /srv/git
(
    cd ~/app || exit
    echo 'console.log(1)' >main.js
    commit 'First version'
    git tag v1
    echo 'console.log(2)' >main.js
    commit 'Second version'
    git clone --quiet --bare . /srv/git/app.git
)
git daemon --detach --export-all --listen=127.0.0.1 --base-path=/srv/git
eventually git ls-remote git://127.0.0.1/app.git
apply site.yml
prints 1 on server cat /home/deploy/output
apply site.yml -e version=main
prints 2 on server cat /home/deploy/output
