#!/bin/bash
# Network settings are saved for the next boot, in a drop-in file and in sysctl.conf.
printf '# Uncomment the next line to enable packet forwarding\n#net.ipv4.ip_forward=1\n' >/etc/sysctl.conf
apply site.yml
mentions 'net.ipv4.tcp_syncookies = 1' sysctl --dry-run -p /etc/sysctl.d/60-network.conf
mentions 'net.ipv4.ip_local_port_range = 20000 60000' sysctl --dry-run -p /etc/sysctl.d/60-network.conf
prints 'net.ipv4.ip_forward = 1' sysctl --dry-run -p /etc/sysctl.conf
