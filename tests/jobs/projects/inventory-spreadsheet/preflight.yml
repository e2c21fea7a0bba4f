inventory:
  hosts_file: machines.csv
  vars:
    volume: 50
