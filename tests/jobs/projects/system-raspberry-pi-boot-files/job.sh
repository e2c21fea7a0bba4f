#!/bin/bash
# A Raspberry Pi's boot files get a quiet start, no sound, and one more overlay.
mkdir -p /boot/firmware
echo 'console=serial0,115200 console=tty1 root=PARTUUID=1234-02 rootwait' >/boot/firmware/cmdline.txt
printf '%s\n' dtparam=audio=on dtoverlay=vc4-kms-v3d '[cm4]' otg_mode=1 '[all]' >/boot/firmware/config.txt
apply site.yml
prints 'console=serial0,115200 console=tty3 root=PARTUUID=1234-02 rootwait quiet' cat /boot/firmware/cmdline.txt
prints 'dtparam=audio=off dtoverlay=vc4-kms-v3d [cm4] otg_mode=1 [all] dtoverlay=disable-bt' xargs </boot/firmware/config.txt
