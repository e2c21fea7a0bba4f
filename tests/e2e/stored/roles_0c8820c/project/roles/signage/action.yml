tasks:
  - {name: Settings, file: {content_template: main.j2, dest: out/settings}}
  - {name: Logo, file: {src: logo.txt, dest: out/signage-logo}}
  - {name: Credits, module: slide, params: {source: credits.txt, dest: out/credits}}
