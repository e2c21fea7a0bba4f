#!/bin/bash
# Run a Node server in the background, and restart it when its code changes.
apply site.yml
prints "version 1" curl -fsS http://127.0.0.1:8082/
sed -i 's/version 1/version 2/' app/server.js
apply site.yml
prints "version 2" curl -fsS http://127.0.0.1:8082/
