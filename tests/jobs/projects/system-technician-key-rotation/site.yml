become: true
tasks:
  - name: Account
    user:
      name: support
      password_hash: "*"
      shell: /bin/bash
  - name: Keys
    authorized_key:
      user: support
      src: team.pub
      exclusive: true
