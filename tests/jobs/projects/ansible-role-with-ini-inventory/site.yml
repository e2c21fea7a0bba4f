targets: museum
become: true
tasks:
  - name: Sign
    uses: sign
