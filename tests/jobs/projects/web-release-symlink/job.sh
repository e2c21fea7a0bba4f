#!/bin/bash
# Each release has its own folder, and a link switches the site to the new release.
machine web1 2201
apply site.yml -e release=1.9
echo 'Second edition' >public/index.html
apply site.yml -e release=1.10
prints 'Second edition' on web1 cat /var/www/site/current/index.html
prints 'First edition' on web1 cat /var/www/site/releases/1.9/index.html
prints /var/www/site/releases/1.10 on web1 readlink /var/www/site/current
