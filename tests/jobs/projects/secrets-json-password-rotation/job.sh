#!/bin/bash
# Write a password with special characters into JSON, and change it.
machine lobby 2201
for password in 'fir"st\pa&ss-1' 'zweites Paßwort #2'; do
    printf %s "$password" | preflight secret encrypt db --from-stdin
    apply site.yml
    prints "$password" on lobby jq -r .password /etc/shop/config.json
done
prints "640 www-data" on lobby stat -c '%a %G' /etc/shop/config.json
