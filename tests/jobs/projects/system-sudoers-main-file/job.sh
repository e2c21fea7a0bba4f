#!/bin/bash
# The group sudo no longer needs a password, and sudo keeps the proxy variables.
useradd --groups sudo anna
apply site.yml
visudo -c
prints 0 runuser -u anna -- sudo -n id -u
prints http://proxy:3128 runuser -u anna -- env http_proxy=http://proxy:3128 sudo -n printenv http_proxy
prints 440 stat -c %a /etc/sudoers
