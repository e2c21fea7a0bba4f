#!/bin/bash
# The cron job and the block that Ansible has written are updated, and not added a second time.
printf '#Ansible: clean up\n0 3 * * * /usr/local/bin/clean\n' | crontab -
printf '# BEGIN ANSIBLE MANAGED BLOCK\n192.0.2.10 films\n# END ANSIBLE MANAGED BLOCK\n' >>/etc/hosts
apply site.yml
prints $'#Ansible: clean up\n0 4 * * * /usr/local/bin/clean' crontab -l
prints '192.0.2.20 films' grep films /etc/hosts
mentions 192.0.2.21 getent hosts sounds
