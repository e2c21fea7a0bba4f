tasks:
  - name: Font
    download:
      url: http://127.0.0.1:8000/font.otf
      dest: /usr/local/share/fonts/font.otf
      headers:
        Authorization: "Basic {{ ('museum:' ~ secret('vendor')) | b64encode }}"
