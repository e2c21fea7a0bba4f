#!/bin/bash
# Three settings in Debian's own nginx.conf are changed, and the rest of the file stays.
apply site.yml
nginx -t
prints 1 grep -cE '^\s*worker_connections' /etc/nginx/nginx.conf
mentions 'worker_connections 2048;' nginx -T
grep -E '^\s*server_tokens off;' /etc/nginx/nginx.conf
mentions 'client_max_body_size 64m;' nginx -T
