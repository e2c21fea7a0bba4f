tasks:
  - {name: Films, sync: {src: films, dest: /proc/self/cwd/player, delete: true, backup: true}}
