#!/bin/bash
# The playbook builds the site with make, and publishes what the build has made.
echo build/ >.gitignore
commit 'Add the handbook'
apply site.yml
serve /srv/handbook 8080
prints $'<header>Handbook</header>\n<p>Welcome</p>' curl -sf http://127.0.0.1:8080/
