become: true
tasks:
  - name: Anna leaves
    user: {name: anna, ensure: absent, remove_home: true}
