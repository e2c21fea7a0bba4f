become: true
tasks:
  - name: Private folder
    directory: {path: /srv/existing, mode: "0600"}
