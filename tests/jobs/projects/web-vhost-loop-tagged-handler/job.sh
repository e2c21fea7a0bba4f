#!/bin/bash
# Generate a virtual host per site, and update only those by their tag.
apply site.yml
prints "Hello cafe" curl -fsS http://127.0.0.1:8086/
apply site.yml --tags sites -e greeting=Welcome
eventually sh -c 'curl -fsS http://127.0.0.1:8085/ | grep "Welcome shop"'
