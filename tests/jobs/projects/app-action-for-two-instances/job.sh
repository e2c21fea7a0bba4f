#!/bin/bash
# One action sets up a staging and a production instance of a Python app.
apply site.yml
prints 'staging 8001 True' python3 /srv/tickets/staging/app.py
prints 'production 8000 False' python3 /srv/tickets/production/app.py
