#!/bin/bash
# The database's play must come before that of the web server, so each group has its own apply.
machine lobby 2201
machine store 2202
refused ansible_play_order preflight apply site.yml
apply site.yml -t db
apply site.yml -t web
prints database on store cat /etc/role
prints 'web server' on lobby cat /etc/role
