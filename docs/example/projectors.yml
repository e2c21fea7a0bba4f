name: Projectors
targets: projectors

# pjlink is a plugin in plugins/. It runs on your computer, since a projector has no shell.
health:
  - name: Projector
    module: pjlink
    params: {power: "{{ projector_power }}"}

tasks:
  - name: Power
    module: pjlink
    params: {power: "{{ projector_power }}"}

  - name: Input
    when: projector_power == 'on'
    module: pjlink
    params: {input: digital1}
