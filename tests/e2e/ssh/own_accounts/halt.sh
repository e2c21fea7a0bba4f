#!/bin/bash
# Ana's rollout halts at the lobby. Bob's plain apply must not take the change to the hall.
machine hall 2202
colleague hall ana sudo
colleague hall bob sudo
become_colleague ana
echo '    - {name: hall, address: 127.0.0.1, port: 2202}' >>preflight.yml
printf 'warnings:\n  rollout_stopped: error\n' >>preflight.yml
commit 'Add the hall'
apply site.yml
set_volume bad
if [[ $NAME == halt ]]; then
    not preflight apply site.yml --waves 1,rest --soak 0
else
    not old apply site.yml --waves 1,rest --soak 0
    apply name.yml
fi
become_colleague bob
git pull --quiet ~/ana main
refused rollout_stopped preflight apply site.yml -t hall
prints 60 on hall cat /etc/player-volume

# Bob has changed neither machine, and still finds that the two have swapped addresses.
sed -i 's/2201/22xx/; s/2202/2201/; s/22xx/2202/' preflight.yml
set_volume 20
refused other_machine preflight apply site.yml --waves 1,rest --soak 0
prints 60 on hall cat /etc/player-volume
