#!/bin/bash
# Somebody without sudo publishes a page in the home folder, next to a shared docs folder.
machine web1 2201
apply site.yml
prints '<h1>My page</h1>' on web1 cat /home/deploy/public_html/index.html
prints 'Notes' on web1 cat /home/deploy/public_html/docs/notes.txt
prints 'deploy 644' on web1 stat -c '%U %a' /home/deploy/public_html/index.html
