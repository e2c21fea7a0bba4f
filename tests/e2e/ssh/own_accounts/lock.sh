#!/bin/bash
# Ana's apply waits for Bob's, although they log in with their own accounts.
cat >slow.yml <<'END'
become: true
tasks:
  - shell: {script: 'touch /run/begun; until test -e /run/go; do sleep 0.05; done'}
END
cp slow.yml ~/bob
become_colleague bob
preflight apply slow.yml &
bob=$!
eventually on lobby test -e /run/begun

become_colleague ana
refused "bob's apply of slow.yml" preflight apply site.yml --if-busy leave
preflight apply site.yml >~/ana.log &
ana=$!
eventually grep -q 'locked by bob since' ~/ana.log
not on lobby test -e /etc/player-volume
on lobby touch /run/go
wait "$bob"
wait "$ana"
on lobby test -e /etc/player-volume

# Nobody has come in between, so nothing starts again.
set_volume 10
apply site.yml | tee ~/ana.log
not grep meanwhile ~/ana.log
