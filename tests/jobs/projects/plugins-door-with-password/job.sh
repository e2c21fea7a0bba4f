#!/bin/bash
# A plugin's password comes from a secret, so the playbook can be staged, and its changes count.
echo wren-4417 | preflight secret encrypt door --from-stdin
apply site.yml
prints wren-4417 cat /srv/front
prints west-wren-4417 cat /srv/west
preflight validate --strict site.yml
preflight stage site.yml
