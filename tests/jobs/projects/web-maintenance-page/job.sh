#!/bin/bash
# A variable on the command line puts up a maintenance page, and the next apply takes it down.
apply site.yml -e maintenance=true
nginx
prints 503 curl -s -o /dev/null -w '%{http_code}' http://127.0.0.1:8080/
apply site.yml
prints open curl -sf http://127.0.0.1:8080/
