#!/bin/bash
# Serve a static site with nginx, and remove pages that were deleted.
apply site.yml
nginx -c /etc/nginx/museum.conf
mentions Welcome curl -fsS http://127.0.0.1:8081/
rm site/old.html
apply site.yml
not curl -fsS http://127.0.0.1:8081/old.html
