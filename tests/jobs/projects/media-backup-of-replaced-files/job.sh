#!/bin/bash
# A poster that somebody copied to the machine by hand is saved before the sync removes it.
mkdir -p posters /srv/posters
echo spring >posters/spring.png
echo handmade >/srv/posters/notice.png
apply site.yml
prints spring.png ls /srv/posters
prints handmade cat /srv/posters.saved/*/notice.png
