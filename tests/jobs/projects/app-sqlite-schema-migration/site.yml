tasks:
  - name: Migration
    file:
      src: migrate.sql
      dest: /srv/counter/migrate.sql
  - name: Database
    shell:
      cmd: sqlite3
      args: [/srv/counter/visits.db, "CREATE TABLE visits (day TEXT); PRAGMA user_version = 1;"]
      creates: /srv/counter/visits.db
  - name: Version
    shell:
      cmd: sqlite3
      args: [/srv/counter/visits.db, PRAGMA user_version]
    read_only: true
    register: schema
  - name: Migrate
    when: schema.stdout | int < 2
    shell:
      working_dir: /srv/counter
      script: sqlite3 visits.db <migrate.sql
