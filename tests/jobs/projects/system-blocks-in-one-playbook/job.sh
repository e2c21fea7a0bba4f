#!/bin/bash
# Several tasks write a block to the same file, and none of them erases another by accident.
mkdir /etc/player
printf '# BEGIN PREFLIGHT BLOCK\nnight\n# END PREFLIGHT BLOCK\n' >/etc/player/mode
printf '# BEGIN PREFLIGHT BLOCK\nold\n# END PREFLIGHT BLOCK\n' >/etc/player/replaced
preflight apply site.yml
prints day grep -v '^#' /etc/player/mode
prints new grep -v '^#' /etc/player/replaced
prints final grep -v '^#' /etc/player/spelt-out
apply site.yml --skip-tags once
prints same grep -v '^#' /etc/player/equal
prints $'films\nsounds' grep -v '^#' /etc/player/servers
