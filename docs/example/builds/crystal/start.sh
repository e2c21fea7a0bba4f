#!/bin/sh
# Stands in for your own build. With exec, the launcher sees the program's own end and exit code.
. ./settings.conf

exec ico -geometry "$1" -size 500x500 -sleep "$frame_seconds" -bg navy -colors gold -lw 6
