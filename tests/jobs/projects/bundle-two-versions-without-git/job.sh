#!/bin/bash
# A project without Git is carried to its machine on two USB drives, a week apart.
SOURCE_DATE_EPOCH=$(date --date '1 week ago' +%s) preflight stage site.yml --bundle-output-dir /media/old
sed -i s/five/seven/ preflight.yml
preflight stage site.yml --bundle-output-dir /media/new
preflight apply --bundle /media/old
apply --bundle /media/new
refused newer_commit preflight apply --bundle /media/old
prints seven cat /srv/prices

# The next prices come from a file that was saved a month ago.
sed -i s/seven/nine/ preflight.yml
touch --date '1 month ago' site.yml preflight.yml
preflight stage site.yml --bundle-output-dir /media/next
preflight apply --bundle /media/next
prints nine cat /srv/prices
