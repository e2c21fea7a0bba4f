#!/bin/sh
# Written by preflight/linux-browser. Writes the extension's manifest, or with "check" compares it.
#
# Chromium keeps a copy of the worker in each profile. With only another version, it runs that old
# copy. With only another file name, it runs nothing. So both follow from the extension's checksum.

set -eu
cd "${0%/*}"
sum=$(cat manifest.in.json keeper.js touches.js | cksum | cut -d ' ' -f 1)
worker=keeper-$sum.js version=2.$((sum / 65536)).$((sum % 65536)) # each part has 16 bits
manifest=$(sed "s/@WORKER@/$worker/; s/@VERSION@/$version/" manifest.in.json)

if [ "$1" = check ]; then
  [ -L "$worker" ] && [ "$(cat manifest.json)" = "$manifest" ]
  exit
fi
umask 022
ln -sf keeper.js "$worker"
printf '%s\n' "$manifest" >manifest.new
mv manifest.new manifest.json
find . -name 'keeper-*.js' ! -name "$worker" -delete
