become: true
tasks:
  - name: Private folder
    directory: {path: /srv/private, owner: deploy, mode: "0600"}
