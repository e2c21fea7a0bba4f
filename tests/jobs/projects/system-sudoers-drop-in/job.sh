#!/bin/bash
# The guides may run one command as root without a password, and nothing else.
apply site.yml
visudo -c
prints 0 runuser -u guide -- sudo -n /usr/bin/id -u
not runuser -u guide -- sudo -n /usr/bin/whoami
