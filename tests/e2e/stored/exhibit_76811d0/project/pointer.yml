tasks:
  - {name: Film, file: {src: intro.mov, dest: out/intro.mov}}
  - {name: Title, file: {content: Intro, dest: out/title}}
