#!/bin/bash
# Each building has its own Wi-Fi password, and a public file names only the network.
echo north-wing-5581 | preflight secret encrypt wifi_north --from-stdin
echo south-wing-9034 | preflight secret encrypt wifi_south --from-stdin
apply site.yml
prints north-wing-5581 jq -r .password /srv/lobby/wifi.json
prints south-wing-9034 jq -r .password /srv/cafe/wifi.json
prints 'Network: Museum South' runuser -u nobody -- cat /srv/cafe/notice.txt
