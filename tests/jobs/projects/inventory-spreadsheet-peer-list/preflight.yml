inventory:
  hosts_file: machines.csv
  groups:
    screens: {}
