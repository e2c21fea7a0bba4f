#!/bin/bash
# The usual hardening of Debian's sshd_config, after which the operator can still log in.
machine server 2201
apply site.yml
for setting in 'permitrootlogin no' 'passwordauthentication no' 'x11forwarding no' 'maxauthtries 3' 'allowusers deploy'; do
    mentions "$setting" on server sshd -T
done
