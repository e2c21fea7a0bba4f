#!/bin/bash
# Manage accounts and their shell aliases from a map, with Ansible's filters.
machine lobby 2201
apply site.yml
mentions video on lobby id anna
prints vim on lobby su - anna -c 'printenv EDITOR'
prints ben on lobby stat -c %U /home/ben/WELCOME
prints "Hello Ben" on lobby cat /home/ben/WELCOME
