vars:
  database: /var/lib/guestbook/book.db
  schema: 1
tasks:
  - name: Migrations
    sync:
      src: migrations
      dest: /var/lib/guestbook/migrations
  - name: Read the schema's version
    shell:
      cmd: sqlite3
      args: ["{{ database }}", PRAGMA user_version]
    read_only: true
    register: current
  - name: Migrate
    for_each: "{{ range(current.stdout | int + 1, schema + 1) | list }}"
    shell:
      script: sqlite3 -bail {{ database }} < migrations/{{ item }}.sql
      working_dir: "{{ database | dirname }}"
