#!/bin/bash
# Typos are refused until they are corrected, and names that are merely similar work.
refused "did you mean 'lobby'" preflight apply site.yml
mv host_vars/lobyy.yml host_vars/lobby.yml
refused "did you mean 'player.volume'" preflight apply site.yml -e player.volme=3

apply site.yml -e player.volume=3 -e db_port=5432 -e screen.outputs=2
prints 'db.example.org 3 HDMI-1 {"output": "HDMI-1", "outputs": "2"}' cat /etc/player.conf
