#!/bin/bash
# Staging and production have their own inventories, and share one playbook.
machine staging 2201
machine production 2202
apply staging/site.yml
not on production test -e /srv/www
apply production/site.yml
prints 'Disallow: /' on staging tail -n 1 /srv/www/robots.txt
prints 'Allow: /' on production tail -n 1 /srv/www/robots.txt
prints '<h1>Tickets</h1>' on production cat /srv/www/index.html
