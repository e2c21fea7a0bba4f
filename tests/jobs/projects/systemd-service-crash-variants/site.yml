become: true
vars:
  restart: "no"
  script: sleep 1000
  watched: true
tasks:
  - name: Unit
    file:
      dest: /etc/systemd/system/player@.service
      content: |
        [Service]
        ExecStart=sh -c '{{ script }}'
        Restart={{ restart }}
        RestartSec=300ms
        StandardOutput=journal
  - name: Start
    tags: [player]
    when: facts.os.name == 'debian'
    for_each: [left]
    service: {name: "player@{{ item }}", state: restarted, watch: "{{ watched }}"}
    on_change: Unit
