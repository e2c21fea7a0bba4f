#!/bin/sh
# Stands in for your own build. With exec, the launcher sees the program's own end and exit code.
. ./settings.conf

# ico has no full-screen mode of its own.
until wmctrl -r Ico: -b add,fullscreen,above 2>/dev/null; do sleep 1; done &

exec ico -geometry "$1" -size 500x500 -sleep "$frame_seconds" -bg navy -colors gold -lw 6
