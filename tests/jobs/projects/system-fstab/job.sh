#!/bin/bash
# A network share and a RAM disk are added to fstab, swap is turned off, and / gets noatime.
cat >/etc/fstab <<'END'
# <file system> <mount point> <type> <options> <dump> <pass>
UUID=0a3407de-014b-458b-b5c1-848e92a327a3 /    ext4 errors=remount-ro 0 1
/swapfile                                 none swap sw                0 0
END
apply site.yml
prints nas:/export/films findmnt --fstab -no SOURCE /mnt/films
prints tmpfs findmnt --fstab -no FSTYPE /var/cache/player
prints noatime,errors=remount-ro findmnt --fstab -no OPTIONS /
not findmnt --fstab --types swap
