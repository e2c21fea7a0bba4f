#!/bin/bash
# Publish each release in its own folder, and switch a link to it.
machine lobby 2201
mkdir dist
echo first >dist/index.html
apply site.yml
echo second >dist/index.html
apply site.yml -e release=1.10
prints second on lobby cat /srv/shop/current/index.html
prints first on lobby cat /srv/shop/releases/1.9/index.html
prints releases/1.10 on lobby readlink /srv/shop/current
