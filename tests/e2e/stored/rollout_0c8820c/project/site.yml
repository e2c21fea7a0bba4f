targets: [all]
rollout: {waves: 1}
tasks:
  - {name: Write, file: {dest: "{{ target.name }}", content: bad}}
health:
  - {name: Look, shell: {script: "! grep -qs bad {{ target.name }}"}}
