#!/bin/bash
# A check passes although a settings file is broken or missing, if an earlier task supplies a good one.
machine lobby 2201
on lobby mkdir /srv/old /srv/new
on lobby ln -s /srv/old /srv/linked
on lobby tee /srv/old/player.json <<<'{"volume": 3,,}'
on lobby tee /srv/new/player.json <<<'{}'
echo '{}' >player.json
tar -cf release.tar player.json

preflight check site.yml
apply site.yml
for folder in linked unpacked old; do
    mentions '"volume": 70' on lobby cat "/srv/$folder/player.json"
done
