#!/bin/bash
# nginx passes each path of a map to its own backend.
mkdir -p /srv/api /srv/docs
echo api >/srv/api/index.html
echo docs >/srv/docs/index.html
serve /srv/api 9001
serve /srv/docs 9002
apply site.yml
nginx
prints api curl -sf http://127.0.0.1:8080/api/
prints docs curl -sf http://127.0.0.1:8080/docs/
mentions 'X-Frame-Options: DENY' curl -sfI http://127.0.0.1:8080/api/
