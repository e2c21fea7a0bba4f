#!/bin/bash
# A folder that mirrors /etc brings a unit, its timer and limits to the machine.
apply site.yml
systemd-analyze verify --man=no /etc/systemd/system/report.timer /etc/systemd/system/report.service
cmp /etc/systemd/system/timers.target.wants/report.timer etc/systemd/system/report.timer
grep -F 'nofile 4096' /etc/security/limits.d/player.conf
prints 'root 755' stat -c '%U %a' /etc
getent passwd root
