#!/bin/bash
# A commit is applied, corrected with --amend, and applied again with one more uncommitted edit.
commit 'Add the greeting'
echo 'Good mroning' >greeting.txt
commit 'Greet in the morning'
apply site.yml

echo 'Good morning' >greeting.txt
git commit --quiet --all --amend --no-edit
echo 'Guten Morgen' >>greeting.txt
apply site.yml
prints $'Good morning\nGuten Morgen' cat /etc/motd
