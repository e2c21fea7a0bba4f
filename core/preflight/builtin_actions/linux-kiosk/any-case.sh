#!/bin/sh
# Written by preflight/linux-kiosk. Finds a site's file in any letter case, as Windows and macOS do.
#
# Apache sends a line with a path, without any "..", and waits for a line with the file, or NULL.
# Its mod_speling would redirect an app's route /Rooms/3 as soon as the site has a folder "rooms".

export LC_ALL=C.UTF-8
set -f
IFS=/

# Set $found to the path as the disk spells it. Fail unless that is a file.
find_file() {
  found=/var/lib/preflight-kiosk/site
  for part in ${1#/}; do
    # shellcheck disable=SC2010 # unlike a glob, grep -F takes the name literally
    [ -e "$found/$part" ] || part=$(ls -A "$found/" 2>/dev/null | grep -ixF -m 1 -e "$part") || return
    found=$found/$part
  done
  [ -f "$found" ]
}

while IFS='' read -r path; do
  if find_file "${path%/}/index.html"; then
    case $path in */) ;; *) found=${found%/*} ;; esac # for a folder, Apache adds the slash that relative links need
  else
    find_file "$path" || find_file "$path.html" || found=NULL
  fi
  printf '%s\n' "$found"
done
