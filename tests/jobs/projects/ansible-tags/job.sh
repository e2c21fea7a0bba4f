#!/bin/bash
# Tags select the content or the settings, and a task with "never" runs only on request.
mkdir -p /var/cache/exhibit
apply site.yml --tags content
test -e /srv/exhibit/index.html
not test -e /etc/exhibit.conf
test -d /var/cache/exhibit
test -d /var/log/exhibit

apply site.yml --tags config,reset
test -e /etc/exhibit.conf
prints reloaded cat /var/log/exhibit/events
not test -e /var/cache/exhibit
