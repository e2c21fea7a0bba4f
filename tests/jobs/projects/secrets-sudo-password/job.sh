#!/bin/bash
# The login account needs a password for sudo, which the inventory takes from a secret.
machine server 2201
echo deploy:correct-horse-7 | on server chpasswd
echo 'deploy ALL=(ALL) ALL' | on server tee /etc/sudoers.d/deploy
echo correct-horse-7 | preflight secret encrypt sudo --from-stdin
apply site.yml
prints 'Authorised use only' on server cat /etc/issue.net
prints www-data on server stat -c %U /tmp/cache-warmed
