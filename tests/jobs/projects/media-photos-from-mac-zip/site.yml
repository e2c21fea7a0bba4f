tasks:
  - name: Photos
    archive:
      src: photos.zip
      dest: /srv/photos
      strip_components: 1
      delete: true
      exclude:
        - __MACOSX
        - "._*"
        - .DS_Store
