#!/bin/bash
# An intranet site gets a self-signed certificate once, and is served over HTTPS.
apply site.yml
nginx
prints intranet curl -sf --cacert /etc/nginx/tls/intranet.crt https://localhost:8443/
prints 600 stat -c %a /etc/nginx/tls/intranet.key
