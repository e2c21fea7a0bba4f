#!/bin/bash
# After a change of domain, every link in the pages that are already on the server is rewritten.
mkdir -p /srv/www
echo '<a href="http://old.example.org/a">A</a> <a href="http://old.example.org/b">B</a>' >/srv/www/index.html
echo '<p>No links</p>' >/srv/www/about.html
apply site.yml
prints '<a href="https://example.org/a">A</a> <a href="https://example.org/b">B</a>' cat /srv/www/index.html
prints '<p>No links</p>' cat /srv/www/about.html
