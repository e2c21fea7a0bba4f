tasks:
  - uses: base
  - uses: sign
