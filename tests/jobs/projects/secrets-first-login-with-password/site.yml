tasks:
  - name: The operator's key
    authorized_key:
      user: pi
      src: operator.pub
