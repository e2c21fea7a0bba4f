#!/bin/bash
# A list that a tag has printed is refused. As one expression, it spares the machine's database.
mkdir -p /srv/app
echo visits >/srv/app/visitors.db
sed 's/"{{ spared if live else \[\] }}"/["{% if live %}{{ spared }}{% endif %}"]/' site.yml >tags.yml
refused 'as one expression' preflight apply tags.yml

apply site.yml
prints $'index.html\nvisitors.db' ls /srv/app
prints '4 3.0 0 22 1' bash /srv/start.sh
not grep curator /srv/start.sh
prints '["visitors.db", "[ab]-*"]' cat /srv/spared.json
