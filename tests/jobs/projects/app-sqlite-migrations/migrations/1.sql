CREATE TABLE entries (id INTEGER PRIMARY KEY, text TEXT);
PRAGMA user_version = 1;
