#!/bin/bash
# A licensed file is downloaded from a server that asks for a password.
mkdir /srv/vendor
echo licensed >/srv/vendor/font.otf
echo '/:museum:open-sesame-12' >/etc/httpd.conf
busybox httpd -p 127.0.0.1:8000 -h /srv/vendor -c /etc/httpd.conf
not curl -sf http://127.0.0.1:8000/font.otf
echo open-sesame-12 | preflight secret encrypt vendor --from-stdin
apply site.yml
prints licensed runuser -u nobody -- cat /usr/local/share/fonts/font.otf
not grep -r open-sesame-12 .
