become: true
tasks:
  - name: No password
    user: {name: deploy, password_hash: "!"}
