#!/bin/bash
# Run a Python web server under its own account, unless it already answers.
machine lobby 2201
apply site.yml
prints "Sign here" curl -fsS http://127.0.0.1:8083/
prints guestbook on lobby stat -c %U /var/lib/guestbook/server.log
