targets: [all]
tasks:
  - debug: {msg: hello}
health:
  - {name: Player, shell: {script: "test ! -e dark-{{ target.name }}"}}
