#!/bin/bash
# Wildcards that no shell would expand are refused, and the advice of each refusal works.
mkdir /srv/app
touch /srv/app/{a.log,b.log,c.tmp}
refused literal_wildcard preflight apply wildcard.yml
apply site.yml
prints 1.dat ls /srv/app
