#!/bin/bash
# An app's repository has a deploy key, and one of its packages has a key for tests.
mkdir -p app/node_modules/tls-helper/test
ssh-keygen -q -t ed25519 -N '' -f app/deploy_key
ssh-keygen -q -t ecdsa -m PEM -N '' -f app/node_modules/tls-helper/test/key
chmod -R a+r app
commit 'Add the app'

apply site.yml
prints '600 www-data' stat -c '%a %U' /srv/app/deploy_key
prints $'644\n644' stat -c %a /srv/app/node_modules/tls-helper/test/key /srv/backup/app.pub
