#!/bin/bash
# The first hour with a new installation.

# The demo opens its tour in a terminal.
tmux new-session -d -x 120 -y 40 "$PREFLIGHT_COMMAND-tui demo"
eventually sh -c 'tmux capture-pane -p | grep "Tour 1/3"'
tmux kill-server

# A plugin changes a machine, through a hardened ssh_config that OpenSSH accepts too.
machine lobby 2201
cp ssh_config ~/.ssh/config
ssh-keyscan -H -p 2201 127.0.0.1 >~/.ssh/known_hosts
ssh-keygen -q -t ed25519 -N '' -f /tmp/stolen
cp /tmp/stolen.pub /etc/ssh/revoked_host_keys
ssh lobby true
apply site.yml
prints 'Welcome to lobby' on lobby cat /etc/motd
mentions 'lobby: I am lobby' preflight exec -q -t lobby --template -- echo 'I am {{ target.name }}'

# A cancel stops the command on the machine.
preflight apply slow.yml &
run=$!
eventually pgrep -fx 'sleep 4711'
kill -TERM "$run"
status=0
wait "$run" || status=$?
prints 130 echo "$status"
not pgrep -fx 'sleep 4711'

# The machine is refused once its key is revoked.
on lobby cat /etc/ssh/ssh_host_ed25519_key.pub >>/etc/ssh/revoked_host_keys
refused 'is revoked in' preflight apply site.yml
