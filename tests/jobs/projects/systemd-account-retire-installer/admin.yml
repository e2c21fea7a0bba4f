become: true
tasks:
  - name: Administrator
    user: {name: ops, groups: [sudo], shell: /bin/bash}
  - name: Key
    authorized_key: {user: ops, src: operator.pub}
