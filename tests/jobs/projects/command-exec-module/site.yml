become: true
tasks:
  - name: Folder for the films
    directory: {path: /srv/films}
