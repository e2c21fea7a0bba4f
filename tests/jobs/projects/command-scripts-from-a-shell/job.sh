#!/bin/bash
# Scripts that were tried in a shell are pasted into tasks, and work there in the same way.
machine lobby 2201
apply site.yml
prints saved cat /tmp/here/recording
prints saved on lobby cat /tmp/lobby/recording
for name in own-path first-line locked imported; do
    prints "$name" cat "/tmp/here/$name"
    prints "$name" on lobby cat "/tmp/lobby/$name"
done
apply local.yml
eventually busybox wget -qO- http://127.0.0.1:8101/locked
prints locked busybox wget -qO- http://127.0.0.1:8101/locked
