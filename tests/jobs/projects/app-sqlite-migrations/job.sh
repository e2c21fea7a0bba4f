#!/bin/bash
# Each database migration runs once, and the visitors' data survives the next migration.
apply site.yml
sqlite3 /var/lib/guestbook/book.db "INSERT INTO entries (text) VALUES ('Lovely')"

echo "ALTER TABLE entries ADD COLUMN language TEXT DEFAULT 'en'; PRAGMA user_version = 2;" >migrations/2.sql
apply site.yml -e schema=2
prints 'Lovely|en' sqlite3 /var/lib/guestbook/book.db 'SELECT text, language FROM entries'
