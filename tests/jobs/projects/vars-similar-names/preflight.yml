inventory:
  vars_dir: .
  vars: {db_host: localhost}
  groups: {webservers: {}, pi4: {}, hall_a: {}}
  hosts:
    - name: lobby
      transport: local
      groups: [webservers, pi4, hall_a]
