#!/bin/bash
# A project without Git is carried to its machine on two USB drives, a week apart.
touch --date '1 week ago' site.yml preflight.yml
preflight stage site.yml --bundle-output-dir /media/old
sed -i s/five/seven/ preflight.yml
preflight stage site.yml --bundle-output-dir /media/new
preflight apply --bundle /media/old
apply --bundle /media/new
refused newer_commit preflight apply --bundle /media/old
prints seven cat /srv/prices
