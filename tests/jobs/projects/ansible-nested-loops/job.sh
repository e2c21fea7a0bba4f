#!/bin/bash
# Each site gets the same subfolders, and an empty or missing list is simply skipped.
apply site.yml
prints $'logs\npublic' ls /srv/shop
prints $'logs\npublic' ls /srv/blog
prints 'www-data 750' stat -c '%U %a' /srv/blog/logs
prints $'# BEGIN shop\n192.0.2.1 shop\n# END shop\n# BEGIN blog\n192.0.2.2 blog\n# END blog' tail -n 6 /etc/hosts
