tasks:
  - uses: base
  - uses: signage
    with: {volume: 7}
  - {name: Beside the playbook, module: slide, params: {source: slide.txt, dest: out/slide}}
  - {name: In the project, module: slide, params: {source: media/intro.txt, dest: out/intro}}
  - {name: Declared, module: slide, params: {picture: picture.txt, dest: out/picture}}
  - name: Restart
    on_change: [Declared]
    tags: [late]
    shell: {cmd: touch, args: [out/restarted]}
