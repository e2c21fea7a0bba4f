become: true
tasks:
  - uses: mirror
