#!/bin/bash
# A runner has no keys on its disk: a CI variable decrypts the SSH key, and the host key is pinned.
machine server 2201
preflight secret encrypt ssh_key --from-file ~/.ssh/id_ed25519
ssh-keyscan -t ed25519 -p 2201 127.0.0.1 >known_hosts
commit 'Add the deployment'
PREFLIGHT_AGE_IDENTITY=$(<~/.config/preflight/key.txt)
export PREFLIGHT_AGE_IDENTITY CI=true
rm -r ~/.ssh ~/.config/preflight

git clone --quiet . ~/runner
cd ~/runner || exit
apply site.yml -e "revision=$(git rev-parse HEAD)"
prints "$(git rev-parse HEAD)" on server cat /srv/app/REVISION
