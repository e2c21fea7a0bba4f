#!/bin/bash
# A nightly check exits with 4 after somebody has edited the machine, and repairs nothing itself.
apply site.yml
preflight check site.yml --exit-code

echo volume=100 >/etc/player.conf
status=0
preflight check site.yml --exit-code >report.txt || status=$?
prints 4 echo "$status"
grep -F -- -volume=100 report.txt
prints volume=100 cat /etc/player.conf
