#!/bin/bash
# Add one block per host to an SSH client file that ends with defaults.
mkdir -p /srv/anna/.ssh
printf 'Host *\n    User anna\n' >/srv/anna/.ssh/config
apply site.yml
mentions "user archive" ssh -G -F /srv/anna/.ssh/config nas
mentions "port 2223" ssh -G -F /srv/anna/.ssh/config backup
mentions "user anna" ssh -G -F /srv/anna/.ssh/config other
mentions "serveraliveinterval 30" ssh -G -F /srv/anna/.ssh/config other
