#!/bin/bash
# A new machine gets its name, its time zone and a login message.
machine debian 2201
apply site.yml
prints lobby-screen on debian hostname
on debian getent hosts lobby-screen
prints +0900 on debian date +%z
prints 'lobby-screen runs Debian. Ask the technicians before you change anything.' on debian cat /etc/motd
