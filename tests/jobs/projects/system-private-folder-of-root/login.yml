tasks:
  - name: Private folder
    directory: {path: /tmp/private, mode: "0600"}
