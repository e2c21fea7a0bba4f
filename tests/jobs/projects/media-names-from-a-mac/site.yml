become: true
tasks:
  - name: Slides
    sync:
      src: Slides 2027
      dest: /srv/slides
      delete: true
      exclude:
        - "*.psd"
        - drafts/
