inventory:
  hosts_file: hosts.ini
