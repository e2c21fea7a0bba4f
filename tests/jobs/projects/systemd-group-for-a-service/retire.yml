become: true
tasks:
  - name: No group
    group: {name: media, ensure: absent}
