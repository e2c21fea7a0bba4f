db_host: other.example.org
