#!/bin/bash
# An account gets its Git settings, an SSH alias and two blocks in its .bashrc.
useradd --create-home --shell /bin/bash anna
apply site.yml
prints 'Anna Müller' runuser -l anna -c 'git config user.name'
mentions 'hostname 192.0.2.5' runuser -l anna -c 'ssh -G nas'
mentions "alias ll='ls -l'" runuser -l anna -c 'bash -ic alias'
mentions /home/anna/tools runuser -l anna -c 'bash -ic "printenv PATH"'
prints '' find /home/anna -not -user anna
