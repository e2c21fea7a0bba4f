#!/bin/bash
# Unpack a designer's zip of photos without the Mac leftovers, then replace it.
mkdir -p pack/Photos pack/__MACOSX/Photos
echo a >pack/Photos/hall.jpg
echo x >pack/Photos/.DS_Store
echo x >pack/__MACOSX/Photos/._hall.jpg
(cd pack && zip -qr ../photos.zip Photos __MACOSX)
apply site.yml
prints hall.jpg ls -A /srv/photos
rm photos.zip
mv pack/Photos/hall.jpg pack/Photos/garden.jpg
(cd pack && zip -qr ../photos.zip Photos __MACOSX)
apply site.yml
prints garden.jpg ls -A /srv/photos
