#!/bin/bash
# The company's certificate authority is trusted by the whole system.
openssl req -x509 -nodes -subj /CN=Company -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 \
    -keyout ~/company.key -out company.pem
not openssl verify company.pem
apply site.yml
openssl verify company.pem
