#!/bin/bash
# A new colleague's key is added, and the colleague applies a secret from another clone.
echo mail-pass-7731 | preflight secret encrypt mail --from-stdin
age-keygen -o ~/colleague.key
preflight secret rekey \
    --recipient "$(age-keygen -y ~/.config/preflight/key.txt)" \
    --recipient "$(age-keygen -y ~/colleague.key)"
commit 'Share the mail password'

git clone --quiet . ~/colleague
cd ~/colleague || exit
export USER=ben
git config user.name Ben
git config user.email ben@example.org
mv ~/colleague.key ~/.config/preflight/key.txt
apply site.yml
prints 'password mail-pass-7731' tail -n 1 /etc/msmtprc
prints '' git status --porcelain
