db_host: db.example.org
