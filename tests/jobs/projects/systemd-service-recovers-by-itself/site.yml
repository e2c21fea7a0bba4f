become: true
vars:
  seconds: 1000
  note: a
tasks:
  - name: Note
    file: {dest: /etc/note, content: "{{ note }}"}
  - name: Settings
    file: {dest: /etc/player.conf, content: "{{ seconds }}"}
  - name: Unit
    file:
      dest: /etc/systemd/system/player.service
      content: |
        [Service]
        ExecStart=sh -c 'for i in $$(seq 1000); do sleep 1; [ $$i -lt $$(cat /etc/player.conf) ] || exit 1; done'
        Restart=always
  - name: Run
    service: {name: player, state: running}
