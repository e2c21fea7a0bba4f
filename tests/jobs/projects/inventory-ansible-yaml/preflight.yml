inventory:
  hosts_file: inventory/hosts.yml
  vars_dir: inventory
