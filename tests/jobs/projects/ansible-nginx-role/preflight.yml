inventory:
  hosts_file: hosts
  vars_dir: .
