#!/bin/bash
# Validate, apply with a JUnit report, and detect drift at night.
machine lobby 2201
export CI=true
commit Start
preflight validate site.yml --strict --output github
mentions volume=70 preflight check site.yml --output markdown
preflight apply site.yml --run-id 4711 --timeout 5m
preflight replay 4711 --output junit >/tmp/report.xml
python3 -c 'import xml.etree.ElementTree as tree; assert tree.parse("/tmp/report.xml").findall(".//testcase")'
preflight check site.yml --exit-code
on lobby sed -i s/70/10/ /etc/player.conf
status=0
preflight check site.yml --exit-code || status=$?
test "$status" = 4
apply site.yml
prints volume=70 on lobby cat /etc/player.conf
