become: true
tasks:
  - name: Time service
    system_package: {packages: [chrony]}
  - name: Forgotten time service
    system_package: {packages: [systemd-timesyncd]}
