#!/bin/bash
# A pull request is validated and previewed, and the apply after the merge leaves a JUnit report.
export CI=true
commit 'Add the kiosk account'
preflight validate site.yml --strict --output github
mentions 'Start page' preflight check site.yml --output markdown
not id kiosk

preflight apply site.yml --run-id 4711 --timeout 30m
preflight replay 4711 --output junit >~/report.xml
prints '0' python3 -c '
import sys, xml.etree.ElementTree as xml
report = xml.parse(sys.stdin)
assert report.findall(".//testcase")
print(len(report.findall(".//failure")))' <~/report.xml
prints kiosk stat -c %U /home/kiosk/.config/kiosk/url
apply site.yml
