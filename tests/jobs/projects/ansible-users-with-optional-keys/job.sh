#!/bin/bash
# One list describes all accounts, and most entries leave most keys out.
useradd --create-home former
apply site.yml
prints 'anna sudo' id -Gn anna
prints 3000 id -u ben
mentions /bin/sh getent passwd ben
not id former
prints anna ls /etc/sudoers.d --ignore README
visudo -c
