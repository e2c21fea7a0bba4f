#!/bin/bash
# The inventory names only an alias from ~/.ssh/config, which leads through a gateway.
machine gateway 2201
machine kiosk 2202
cp ssh_config ~/.ssh/config
apply site.yml
prints kiosk on kiosk cat /home/deploy/reached
not on gateway test -e /home/deploy/reached
grep 'Accepted publickey' /run/machines/gateway/log
