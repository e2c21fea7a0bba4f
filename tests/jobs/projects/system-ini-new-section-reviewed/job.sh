#!/bin/bash
# One loop adds a section to an INI file, and then a key to that section. The change is reviewed.
printf '[audio]\nvolume=100\n' >/etc/player.ini
preflight check site.yml --save review.json
preflight apply --reviewed review.json
prints $'[audio]\nvolume=100\n[screen]\nwidth=800' cat /etc/player.ini
apply site.yml
