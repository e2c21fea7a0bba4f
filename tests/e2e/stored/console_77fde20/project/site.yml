rollout: {waves: [hall, rest], soak: 0}
tasks:
  - {name: Write, file: {dest: "{{ target.name }}", content: new}}
health:
  - {name: Look, shell: {script: "test {{ target.name }} != c"}}
