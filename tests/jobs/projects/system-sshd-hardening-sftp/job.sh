#!/bin/bash
# Harden the SSH server, and give one group only SFTP.
machine lobby 2201
apply site.yml
mentions "permitrootlogin no" on lobby /usr/sbin/sshd -T
mentions "clientaliveinterval 120" on lobby /usr/sbin/sshd -T
mentions "forcecommand internal-sftp" on lobby /usr/sbin/sshd -T -C user=upload
mentions "forcecommand none" on lobby /usr/sbin/sshd -T -C user=deploy
