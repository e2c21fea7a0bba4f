#!/bin/bash
# Keep an Ansible inventory and a role's defaults and templates.
machine lobby 2201
apply site.yml
prints "lobby True shop" on lobby env PYTHONPATH=/opt/sign python3 -c 'from settings import *; print(NAME, FULLSCREEN, PAGES[1])'
