become: true
rollout:
  waves: [1, rest]
  soak: 0
tasks:
  - name: Settings
    file:
      src: settings.json
      dest: /etc/player.json
health:
  - name: The settings can be read
    shell:
      cmd: jq
      args: [., /etc/player.json]
