tasks:
  - {name: Sign, file: {content_template: sign.j2, dest: out/sign}}
