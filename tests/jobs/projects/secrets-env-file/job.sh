#!/bin/bash
# An app's .env file gets a password with special characters, and only the app can read it.
machine server 2201
password='p@ss w"rd&#;42'
echo "$password" | preflight secret encrypt db --from-stdin
apply site.yml
prints "$password" on server runuser -u shop -- sh -c '. /opt/shop/.env && printenv DB_PASSWORD'
not on server runuser -u nobody -- cat /opt/shop/.env
not grep -rF "$password" .
