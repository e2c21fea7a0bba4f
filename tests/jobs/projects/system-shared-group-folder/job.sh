#!/bin/bash
# Two editors share a folder with a fixed group ID, and each can change the other's files.
apply site.yml
runuser -u anna -- sh -c 'umask 002; echo draft >/srv/shared/text'
runuser -u ben -- sh -c 'echo review >>/srv/shared/text'
prints 2500 stat -c %g /srv/shared/text
not runuser -u nobody -- ls /srv/shared
prints 2502 id -u ben
