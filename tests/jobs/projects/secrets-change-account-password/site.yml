tasks:
  - name: Account for the guides
    user:
      name: guide
      password: secret:guide
