#!/bin/bash
# An agency delivers the slides as a zip file, and its second delivery has one slide fewer.
mkdir -p delivery/slides delivery/__MACOSX
for number in 1 2 3; do echo "slide $number" >"delivery/slides/$number.jpg"; done
echo junk >delivery/__MACOSX/._1.jpg
(cd delivery && zip -qr ../slides.zip .)
apply site.yml
prints $'1.jpg\n2.jpg\n3.jpg' ls /srv/slides

zip -qd slides.zip slides/2.jpg
apply site.yml
prints $'1.jpg\n3.jpg' ls /srv/slides
