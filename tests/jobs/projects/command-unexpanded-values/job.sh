#!/bin/bash
# Tasks follow the advice of unexpanded_variable, or have texts that only look like mistakes.
mkdir -p /opt/bin
printf '#!/bin/sh\necho hello | cat\n' >/opt/bin/greet
chmod +x /opt/bin/greet
apply site.yml
prints hello cat /srv/greeting
prints 'Hall: Minerals' cat /srv/title
test -d ~/videos
