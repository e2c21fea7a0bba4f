#!/bin/bash
# The whole sshd_config is replaced from a template, and sshd reloads it during the run.
machine server 2201
on server sh -c "echo $(</run/machines/server/pid) >/run/sshd.pid"
apply site.yml
grep SIGHUP /run/machines/server/log
mentions 'allowgroups ssh-users' on server sshd -T
mentions 'x11forwarding no' on server sshd -T
