#!/bin/bash
# Let a group of guides run one command as root.
machine lobby 2201
apply site.yml
on lobby visudo -cf /etc/sudoers.d/guides
prints 0 on lobby runuser -u ben -- sudo -n /usr/bin/id -u
