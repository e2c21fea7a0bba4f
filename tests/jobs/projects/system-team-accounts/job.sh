#!/bin/bash
# Each colleague gets an account and a key, and can then log in.
machine server 2201
mkdir keys
for name in anna ben; do
    ssh-keygen -q -t ed25519 -N '' -C "$name" -f ~/"$name"
    cp ~/"$name.pub" keys/
done
apply site.yml
prints 'anna sudo staff' ssh -o StrictHostKeyChecking=accept-new -i ~/anna -p 2201 anna@127.0.0.1 id -Gn
prints 'ben staff' ssh -o StrictHostKeyChecking=accept-new -i ~/ben -p 2201 ben@127.0.0.1 id -Gn
not ssh -o StrictHostKeyChecking=accept-new -o BatchMode=yes -i ~/ben -p 2201 anna@127.0.0.1 true
