#!/bin/bash
# Install an encrypted TLS key and its certificate for nginx.
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -addext subjectAltName=IP:127.0.0.1 -keyout /tmp/key.pem -out cert.pem 2>/dev/null
preflight secret encrypt tls --from-file /tmp/key.pem
apply site.yml
nginx -c /etc/shop/nginx.conf
prints secure curl -fsS --cacert cert.pem https://127.0.0.1:8443/
