#!/bin/bash
# Settings without an anchor reach all SSH hosts and all Pi models. Other INI files are appended to.
printf 'Host backup\n  User backup\n  ServerAliveInterval 5\n' >~/.ssh/config
mkdir -p /boot/firmware /opt/player
printf 'dtparam=audio=on\n[pi4]\ndisable_splash=0\n[cm4]\notg_mode=1\n' >/boot/firmware/config.txt
printf '[video]\nloop=1\n' >/opt/player/config.txt
apply site.yml
uses() { ssh -G "$1" | sed -n "s/^$2 //p"; }
prints 60 uses other serveraliveinterval
prints 5 uses backup serveraliveinterval
prints pi uses other user
prints git uses forge user
prints 2222 uses backup port
prints 22 uses other port
prints 'dtparam=audio=off [pi4] arm_boost=1 disable_splash=0 [cm4] otg_mode=1 [all] disable_splash=1' \
    xargs -a /boot/firmware/config.txt
prints '[video] loop=1 volume=3' xargs -a /opt/player/config.txt
