#!/bin/bash
# An INI inventory has a web and a database server, and each gets its own imported playbook.
machine web1 2201
machine db1 2202
apply site.yml
prints 'database=127.0.0.1:5433' on web1 cat /etc/shop.conf
prints 'port = 5433' on db1 cat /etc/database.conf
not on db1 test -e /etc/shop.conf
not on web1 test -e /etc/database.conf
prints 'db1 is in production' on db1 cat /etc/motd
