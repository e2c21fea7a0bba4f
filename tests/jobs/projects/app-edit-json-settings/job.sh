#!/bin/bash
# One key in a JSON file is changed with jq, and the other keys stay.
mkdir /etc/docker
echo '{"data-root": "/srv/docker", "log-driver": "json-file"}' >/etc/docker/daemon.json
apply site.yml
prints '["/srv/docker","local"]' jq -c '[."data-root", ."log-driver"]' /etc/docker/daemon.json
