tasks:
  - name: Staging
    uses: tickets
    with:
      instance: staging
      port: 8001
      debug: true
  - name: Production
    uses: tickets
    with:
      instance: production
