#!/bin/bash
# An operator pipes a file to all machines, and calls exec from a loop and from a Git hook.
machine lobby 2201
apply site.yml -t here
echo new | refused stdin_not_read preflight exec -t here -- 'cat >/etc/app.conf'
# A function shares its input with preflight, as a loop does.
everywhere() { preflight exec -t here -- "$@"; }
echo new | refused stdin_not_read everywhere 'sort >/etc/app.conf'
echo new | refused stdin_not_read everywhere install /dev/stdin /etc/app.conf
echo new | refused stdin_not_read timeout 40 preflight exec -t here -- sed -n 'w /etc/app.conf' -
prints old cat /etc/app.conf

head -c 5000000 /dev/urandom >/tmp/video
preflight exec -t all --become --stdin --processes 2 -- 'cat >/srv/video' </tmp/video
cmp /tmp/video /srv/video
on lobby cmp - /srv/video </tmp/video

printf 'here\nlobby\n' | while read -r host; do
    preflight exec -t "$host" -- "echo $host | tee /tmp/name; tar cf - /tmp/name | tar tf - | cut -d - -f 1"
done
prints here cat /tmp/name
prints lobby on lobby cat /tmp/name

commit 'Add the inventory'
git init --quiet --bare /tmp/origin
printf '#!/bin/sh\nexec preflight exec -t here -- touch /tmp/pushed\n' >.git/hooks/pre-push
chmod +x .git/hooks/pre-push
git push --quiet /tmp/origin HEAD
test -e /tmp/pushed
