targets: [key]
tasks:
  - name: Players
    file: {dest: players, content: "{{ groups.players | join(',') }} {{ hostvars.north.screen }}"}
  - {name: Restart, on_change: [Players], tags: [late], shell: {cmd: touch, args: [restarted]}}
