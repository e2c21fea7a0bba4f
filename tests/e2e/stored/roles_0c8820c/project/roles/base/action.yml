tasks:
  - {name: Banner, file: {content_template: main.j2, dest: out/banner}}
  - {name: Logo, file: {src: logo.txt, dest: out/base-logo}}
