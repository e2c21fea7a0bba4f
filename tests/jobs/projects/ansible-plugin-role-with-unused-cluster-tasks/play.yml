- hosts: databases
  serial: 1
  tasks:
    - {name: Migrate, command: migrate, run_once: true}
- hosts: web
  remote_user: deploy
  gather_facts: false
  roles: [site]
