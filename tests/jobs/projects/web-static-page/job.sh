#!/bin/bash
# A static site is published, and a style sheet that is removed later disappears from the server.
apply site.yml
serve /srv/www 8080
prints '<h1>Opening hours</h1>' curl -sf http://127.0.0.1:8080/

rm site/style.css
apply site.yml
not curl -sf http://127.0.0.1:8080/style.css
