inventory:
  hosts_file: inventory/hosts.ini
  vars_dir: inventory
