tasks:
  - {name: Logo, file: {src: logo.txt, dest: out/logo}}
