#!/bin/bash
# A site replaces Debian's welcome page in /var/www/html, and the visitors' uploads stay.
mkdir -p /var/www/html/uploads
echo photo >/var/www/html/uploads/cat.jpg
echo old >/var/www/html/old.html
apply site.yml
serve /var/www/html 8080
prints photo curl -sf http://127.0.0.1:8080/uploads/cat.jpg
mentions Contact curl -sf http://127.0.0.1:8080/.well-known/security.txt
not curl -sf http://127.0.0.1:8080/old.html
not test -e /var/www/html/index.nginx-debian.html
prints www-data stat -c %U /var/www/html/index.html
