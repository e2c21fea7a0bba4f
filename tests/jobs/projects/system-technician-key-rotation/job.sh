#!/bin/bash
# Give a support account exactly the technicians' keys, and revoke one.
machine lobby 2201
for name in anna ben; do ssh-keygen -q -t ed25519 -N '' -C "$name" -f "/tmp/$name"; done
login() { ssh -F /dev/null -o BatchMode=yes -o IdentitiesOnly=yes -o StrictHostKeyChecking=accept-new -i "/tmp/$1" -p 2201 support@127.0.0.1 whoami; }
cat /tmp/anna.pub /tmp/ben.pub >team.pub
apply site.yml
prints support login ben
cp /tmp/anna.pub team.pub
apply site.yml
prints support login anna
not login ben
