#!/bin/bash
# Templates are chosen by a loop, a host's variable and a fact. The template of a disabled item
# needs a secret that the project lacks, and another has a fallback for a fact that fails.
apply site.yml
prints 'room=Hall' cat /etc/exhibit/player.conf
prints 'host=here' cat /etc/exhibit/sign.conf
prints 'touch=yes' cat /etc/exhibit/model.conf
prints 'model=panel' cat /etc/exhibit/system.conf
not test -e /etc/exhibit/printer.conf
