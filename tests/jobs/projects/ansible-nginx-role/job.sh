#!/bin/bash
# A converted role keeps its defaults and templates, and group_vars override a default.
machine web1 2201
apply site.yml
prints 'Hello from web1' curl -sf http://127.0.0.1:8080/
mentions 'gzip_types text/css application/json;' on web1 nginx -T
prints '# Ansible managed' on web1 sed -n 2p /etc/nginx/sites-available/default
