#!/bin/bash
# Run one-off commands on all machines, and collect their logs.
machine lobby 2201
machine hall 2202
apply site.yml
preflight exec -t all --become -- 'hostname >/var/log/player/today.log' </dev/null
echo closed | preflight exec -t 'all,!hall' --become --stdin -- 'cat >>/var/log/player/today.log'
preflight fetch -t all --become '/var/log/player/*.log'
prints $'lobby\nclosed' cat fetched/lobby/var/log/player/today.log
prints hall cat fetched/hall/var/log/player/today.log
