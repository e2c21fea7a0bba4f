#!/bin/bash
# A drop-in file turns off SSH passwords on a remote machine.
machine lobby 2201
apply site.yml
mentions 'passwordauthentication no' on lobby sshd -T
