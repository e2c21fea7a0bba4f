#!/bin/bash
# An old bundle that is applied with sudo does not roll back an apply over SSH, by either release.
become_colleague ana
preflight stage site.yml --with-engine --bundle-output-dir /run/drive
tar -C /run -c drive | on lobby tar -C /run -x
from_drive() { on lobby runuser -u "$1" -- sudo python3 /run/drive/preflight.pyz apply; }

GIT_COMMITTER_DATE=$(date -d '+1 hour') set_volume 10
old apply site.yml
refused newer_commit from_drive ana
GIT_COMMITTER_DATE=$(date -d '+2 hours') set_volume 20
apply site.yml
refused 'newer than this bundle' from_drive bob
prints 20 on lobby cat /etc/player-volume

on lobby runuser -u bob -- sudo python3 /run/drive/preflight.pyz apply --ignore-warning newer_commit
prints 60 on lobby cat /etc/player-volume
mentions '"user": "root"' preflight changes --refresh --output json
