become: true
tasks:
  - name: No right display
    service: {name: screen@right, state: disabled}
