#!/bin/bash
# A private key is stored as a secret, and nginx serves HTTPS with it.
openssl req -x509 -nodes -subj /CN=localhost -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
    -keyout ~/site.key -out site.crt
preflight secret encrypt tls_key --from-file ~/site.key
apply site.yml
cmp ~/site.key /etc/ssl/private/site.key
nginx
prints secure curl -sf --cacert site.crt https://localhost:8443/
