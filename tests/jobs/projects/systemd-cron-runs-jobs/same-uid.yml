become: true
tasks:
  - name: Anna
    user: {name: anna, uid: 0}
