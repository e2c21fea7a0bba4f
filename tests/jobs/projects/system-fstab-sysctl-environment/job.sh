#!/bin/bash
# Adjust a mount, a kernel setting and the environment of a machine.
machine lobby 2201
printf 'UUID=ab / ext4 defaults 0 1\n/swapfile none swap sw 0 0\n' | on lobby tee /etc/fstab
apply site.yml
prints $'/\n/srv/cache' on lobby findmnt --fstab -n -o TARGET
mentions EXHIBIT=minerals on lobby cat /etc/environment
prints vm.swappiness=10 on lobby cat /etc/sysctl.d/90-kiosk.conf
