tasks:
  - uses: status
