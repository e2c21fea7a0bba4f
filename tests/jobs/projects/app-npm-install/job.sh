#!/bin/bash
# npm installs an app's dependencies after a change, and the next sync leaves node_modules alone.
apply site.yml
prints HELLO node /opt/sign/index.js
