#!/bin/bash
# A designer's folder has spaces, accents and quotes in its names, and drafts that must stay behind.
machine player 2201
mkdir -p "Slides 2027/Salle d’été" 'Slides 2027/drafts'
cd 'Slides 2027' || exit
for name in "Salle d’été/01 Entrée & café.jpg" "Anna's 100% [final] (2).png" '-intro.jpg' poster.psd drafts/a.jpg .DS_Store; do
    head -c 2K /dev/urandom >"./$name"
done
cd ..
apply site.yml
on player cmp "/srv/slides/Salle d’été/01 Entrée & café.jpg" - <"Slides 2027/Salle d’été/01 Entrée & café.jpg"
on player test -s "/srv/slides/Anna's 100% [final] (2).png"
on player test -s /srv/slides/-intro.jpg
prints '' on player find /srv/slides -name '*.psd' -o -name drafts -o -name .DS_Store
