#!/bin/bash
# Migrate a database once, according to its version number.
apply site.yml
prints $'day\nroom' sqlite3 /srv/counter/visits.db "SELECT name FROM pragma_table_info('visits')"
