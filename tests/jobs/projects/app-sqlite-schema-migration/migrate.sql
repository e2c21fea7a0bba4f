ALTER TABLE visits ADD COLUMN room TEXT;
PRAGMA user_version = 2;
