#!/bin/bash
# A script logs the name of the secret that it uses, and gets the value from its environment.
echo 'open sesame' | preflight secret encrypt db --from-stdin
apply site.yml
prints 'using secret:db' cat /srv/setup.log
prints 'open sesame' cat /srv/db-password
