become: true
tasks:
  - name: Folder for the settings
    directory: {path: /etc/backup, owner: root, group: root, mode: "0600"}
  - name: Settings
    file: {dest: /etc/backup/settings, content: "keep=7\n"}
  - name: Folder for the dumps
    directory: {path: /var/backups/db, mode: "0600"}
