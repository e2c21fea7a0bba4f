#!/bin/bash
# The key that preflight logs in with is replaced, in the order that the refusal advises.
machine lobby 2201
on lobby install -D -m 600 /home/deploy/.ssh/authorized_keys /root/.ssh/authorized_keys
ssh-keygen -q -t ed25519 -N '' -C next -f ~/.ssh/next
cp ~/.ssh/next.pub next.pub

cp next.pub team.pub
refused login_key_removed preflight apply site.yml
cat ~/.ssh/id_ed25519.pub next.pub >team.pub
preflight apply site.yml
prints "$(<next.pub)" on lobby cat /root/.ssh/authorized_keys

echo "      private_key: $HOME/.ssh/next" >>preflight.yml
cp next.pub team.pub
apply site.yml
prints "$(<next.pub)" on lobby cat /home/deploy/.ssh/authorized_keys

# After a login with a password, any key may go.
on lobby chpasswd <<<'deploy:open-sesame'
sed -i 's/private_key: .*/password: open-sesame/' preflight.yml
cp ~/.ssh/id_ed25519.pub team.pub
preflight apply site.yml
prints "$(<team.pub)" on lobby cat /home/deploy/.ssh/authorized_keys
