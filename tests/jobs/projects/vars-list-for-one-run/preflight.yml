inventory:
  hosts_file: machines.csv
