#!/bin/bash
# Lists, booleans and numbers from -e and from a spreadsheet keep their meaning.
mkdir -p /srv/app
touch /srv/app/{a,b,c}.log
refused 'write [a.log, b.log]' preflight apply site.yml -e spared=a.log,b.log
refused 'admins is a string' preflight apply site.yml -e admins=ben

apply site.yml -e 'spared=[a.log, b.log]' -e 'admins={{ ["anna", "ben"] }}' -e player.loop=no
prints $'a.log\nb.log\nindex.html' ls /srv/app
prints $'anna;ben; cem;dora; 3.0\nB-1-2- {"loop": false}' cat /srv/access
