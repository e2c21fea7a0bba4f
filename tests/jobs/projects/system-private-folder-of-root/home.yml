become: true
tasks:
  - name: Private folder
    directory: {path: /home/deploy/private, mode: "0600"}
