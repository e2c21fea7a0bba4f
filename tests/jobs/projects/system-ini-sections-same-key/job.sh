#!/bin/bash
# Set the same key in two sections of an INI file, and add a missing key.
printf '[audio]\nenabled = on\n\n[video]\nenabled = off\ndevice = card0\n' >/etc/player.ini
apply site.yml
prints "off on hdmi card0" python3 read.py
