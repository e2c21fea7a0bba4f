tasks:
  - {name: Site, module: ansible, params: {playbook: play.yml}}
