#!/bin/bash
# A pipeline stages a signed bundle, which is applied later without the project.
echo licence-5520-1187 | preflight secret encrypt licence --from-stdin
commit 'Add the exhibit'
preflight stage site.yml --sign ~/.ssh/id_ed25519 --bundle-output-dir /media/stick
echo "operator $(<~/.ssh/id_ed25519.pub)" >/etc/allowed_signers
cd ~ || exit
rm -rf project
apply --bundle /media/stick/*.zip --signers /etc/allowed_signers --secret-identity ~/.config/preflight/key.txt
prints '<h1>Amber</h1>' cat /srv/exhibit/index.html
prints $'title=Amber\nlicence=licence-5520-1187' cat /etc/exhibit.conf
