tasks:
  - name: Settings
    tags: [config]
    file: {dest: /etc/player.conf, content: "volume={{ volume }}"}
  - name: Greeting
    file: {dest: /etc/player.motd, content: "volume={{ volume }}"}
  - name: Reload
    on_change: [Settings]
    shell: {cmd: cp, args: [/etc/player.conf, /run/player.loaded]}
  - name: Restart
    tags: [restart]
    on_change: [Settings]
    shell: {cmd: cp, args: [/etc/player.conf, /run/player.running]}
