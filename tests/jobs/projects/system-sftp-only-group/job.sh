#!/bin/bash
# Members of one group may only use SFTP, and a later setting still applies to everybody.
machine server 2201
apply site.yml
mentions 'forcecommand internal-sftp' on server sshd -T -C user=agency
mentions 'forcecommand none' on server sshd -T -C user=deploy
mentions 'clientaliveinterval 300' on server sshd -T -C user=deploy
prints agency on server stat -c %U /srv/sftp/agency/upload
prints root on server stat -c %U /srv/sftp/agency
