become: true
vars:
  release: "1.9"
tasks:
  - name: Release
    sync:
      src: dist
      dest: /srv/shop/releases/{{ release }}
  - name: Activate
    symlink:
      path: /srv/shop/current
      to: releases/{{ release }}
