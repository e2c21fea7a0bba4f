#!/bin/bash
# A fact that the project defines chooses the video, and a machine without that screen gets the default.
echo 3840x2160 >/etc/screen-mode
apply site.yml
prints 'film-4k.mp4 off' cat /etc/film
mentions 3840x2160 preflight facts --fact own.screen,os.name
