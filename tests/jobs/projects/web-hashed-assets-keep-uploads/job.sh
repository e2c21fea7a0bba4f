#!/bin/bash
# Replace a built site with hashed assets, but keep the visitors' uploads.
echo dist/ >.gitignore
commit Start
mkdir -p dist/assets
echo page >dist/index.html
echo one >dist/assets/app-a1.js
echo map >dist/assets/app-a1.js.map
apply site.yml
echo photo >/srv/blog/uploads/cat.jpg
rm dist/assets/*
echo two >dist/assets/app-b2.js
apply site.yml
prints app-b2.js ls /srv/blog/assets
prints photo cat /srv/blog/uploads/cat.jpg
prints false jq .debug /srv/blog/config.json
