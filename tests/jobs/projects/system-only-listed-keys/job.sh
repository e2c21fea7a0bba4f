#!/bin/bash
# Only the keys in the project's list may log in, so an unknown key is removed.
machine server 2201
for name in anna unknown; do ssh-keygen -q -t ed25519 -N '' -C "$name" -f ~/"$name"; done
on server tee -a /home/deploy/.ssh/authorized_keys <~/unknown.pub
{ echo '# The technicians' && cat ~/.ssh/id_ed25519.pub ~/anna.pub; } >technicians.keys
apply site.yml
prints deploy ssh -o StrictHostKeyChecking=accept-new -o IdentitiesOnly=yes -i ~/anna -p 2201 deploy@127.0.0.1 whoami
not ssh -o StrictHostKeyChecking=accept-new -o BatchMode=yes -o IdentitiesOnly=yes -i ~/unknown -p 2201 deploy@127.0.0.1 true
