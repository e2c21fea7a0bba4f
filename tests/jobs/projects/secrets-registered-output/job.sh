#!/bin/bash
# The password is a common word, which another command prints too. Only the output of the command
# that used the password needs a private file.
printf kiosk | preflight secret encrypt db --from-stdin
sed '/mode:/d' site.yml >careless.yml
refused readable_secret preflight apply careless.yml
not test -e /etc/exhibit/login.conf

apply site.yml
prints 'role=kiosk login=accepted code=0' cat /etc/exhibit/role.conf
prints 'password=kiosk' cat /etc/exhibit/login.conf
prints 600 stat -c %a /etc/exhibit/login.conf
