become: true
vars:
  units:
    backup.service: "[Service]\nType=oneshot\nExecStart=true\n"
    slides.service: "[Service]\nExecStart=sleep 3\nRestart=always\n"
    daily.service: "[Service]\nExecStart=sleep 1000\nRuntimeMaxSec=4\nRestart=always\n"
    player.service: "[Service]\nExecStart=sleep 1000\nRestart=always\n"
    java.service: "[Service]\nExecStart=sh -c 'trap \"exit 143\" TERM; sleep 1000 & wait'\n"
    beta.service: "[Service]\nExecStart=sh -c 'sleep 3; exit 1'\nRestart=always\n"
    night.service: "[Service]\nType=oneshot\nExecStart=systemctl stop player java\n"
    night.timer: "[Timer]\nOnActiveSec=3\nAccuracySec=100ms\n"
tasks:
  - name: Units
    for_each: "{{ units | dict2items }}"
    file: {dest: "/etc/systemd/system/{{ item.key }}", content: "{{ item.value }}"}
  - name: Back up
    service: {name: backup, state: restarted}
    on_change: Units
  - name: Start
    for_each: [slides, daily, player, java, night.timer]
    service: {name: "{{ item }}", state: restarted}
    on_change: Units
  - name: Start the beta
    service: {name: beta, state: restarted, watch: false}
    on_change: Units
