#!/bin/bash
# A Python app runs in its own virtual environment, and has a command in /usr/local/bin.
apply site.yml
prints '/opt/counter/venv 3' counter a b c
