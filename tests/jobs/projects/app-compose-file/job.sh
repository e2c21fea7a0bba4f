#!/bin/bash
# A Compose file keeps its own ${...} and Go templates, and an example file seeds the local settings once.
apply site.yml
grep -F "image: nginx:\${TAG:-stable}" /opt/stack/compose.yml
grep -F 'tag: "{{.Name}}"' /opt/stack/compose.yml
grep -F '"8080:80"' /opt/stack/compose.yml
prints TAG=stable cat /opt/stack/.env

echo TAG=1.27 >/opt/stack/.env
apply site.yml
prints TAG=1.27 cat /opt/stack/.env
