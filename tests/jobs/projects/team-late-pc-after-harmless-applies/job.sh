#!/bin/bash
# An apply waits for a PC that is off. A repeat, another playbook and an edit of a file that it
# does not send leave it up to date. So do files that are only touched.
machine lobby 2201
commit 'Show the prices'
preflight apply site.yml --wait-for-targets 2m --output json >/run/waiting.json &
waiting=$!
eventually grep target_finished /run/waiting.json
on lobby rm /home/deploy/prices.txt
apply site.yml -t lobby
preflight apply volume.yml -t lobby -e volume=low
echo 'Ask Bob for the key.' >>notes.txt
find . -path ./.git -prune -o -path ./.preflight -prune -o -type f -exec touch {} +
machine cinema 2202
wait "$waiting"
prints 'Adults 12' on cinema cat /home/deploy/prices.txt
