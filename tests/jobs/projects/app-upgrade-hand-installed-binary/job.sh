#!/bin/bash
# A program is downloaded only if the installed one is missing or too old.
mkdir -p /srv/releases/v2.10.0
printf '#!/bin/sh\necho exporter v2.10.0\n' >/srv/releases/v2.10.0/exporter-linux
printf '#!/bin/sh\necho exporter v2.9.1\n' >/usr/local/bin/exporter
chmod +x /usr/local/bin/exporter
serve /srv/releases 8000
apply site.yml
prints 'exporter v2.10.0' exporter --version
