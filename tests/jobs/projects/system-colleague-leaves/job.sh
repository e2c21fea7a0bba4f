#!/bin/bash
# A colleague leaves: the account, its sudo rule and the key on the shared account are removed.
machine server 2201
ssh-keygen -q -t ed25519 -N '' -C carl -f ~/carl
cp ~/carl.pub .
on server tee -a /home/deploy/.ssh/authorized_keys <carl.pub
on server useradd --create-home carl
echo 'carl ALL=(ALL) ALL' | on server tee /etc/sudoers.d/carl
apply site.yml
not on server id carl
not on server test -e /home/carl
not on server test -e /etc/sudoers.d/carl
not ssh -o StrictHostKeyChecking=accept-new -o BatchMode=yes -o IdentitiesOnly=yes -i ~/carl -p 2201 deploy@127.0.0.1 true
ssh -o StrictHostKeyChecking=accept-new -i ~/.ssh/id_ed25519 -p 2201 deploy@127.0.0.1 true
