#!/bin/bash
# Enable I2C and a clock on a Pi, and hide its boot messages.
mkdir -p /boot/firmware
printf '%s\n' '#dtparam=i2c_arm=on' dtoverlay=vc4-kms-v3d '[pi4]' arm_boost=0 '[cm4]' otg_mode=1 >/boot/firmware/config.txt
echo 'console=tty1 rootwait' >/boot/firmware/cmdline.txt
apply site.yml
prints 'console=tty1 rootwait quiet' cat /boot/firmware/cmdline.txt
prints "$(printf '%s\n' dtparam=i2c_arm=on dtoverlay=vc4-kms-v3d '[pi4]' arm_boost=1 '[cm4]' otg_mode=1 '[all]' dtoverlay=i2c-rtc,ds3231 disable_splash=1)" grep . /boot/firmware/config.txt
