become: true
tasks:
  - name: Retire the archivist
    user: {name: archivist, ensure: absent}
  - name: Visitor
    user: {name: visitor}
