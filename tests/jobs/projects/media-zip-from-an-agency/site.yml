tasks:
  - name: Slides
    archive:
      src: slides.zip
      dest: /srv/slides
      strip_components: 1
      delete: true
