become: true
rollout: {waves: [1, rest]}
vars:
  seconds: 1000
tasks:
  - name: Program
    file:
      dest: /usr/local/bin/player
      mode: "755"
      content: |
        #!/bin/sh
        sleep {{ seconds }}
        echo "Error: the licence {{ secret('licence') }} has expired" >&2
        exit 1
  - name: Unit
    file:
      dest: /etc/systemd/system/player.service
      content: |
        [Service]
        ExecStart=/usr/local/bin/player
        Restart=always
  - name: Run
    service: {name: player, state: running}
  - name: Restart
    service: {name: player, state: restarted}
    on_change: Program
