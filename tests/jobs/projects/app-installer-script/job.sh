#!/bin/bash
# A vendor's installer is downloaded and run once, and the download is cleaned up.
mkdir /srv/vendor
cat >/srv/vendor/install.sh <<'END'
mkdir -p "$PREFIX/bin"
printf '#!/bin/sh\necho agent ready\n' >"$PREFIX/bin/agent"
chmod +x "$PREFIX/bin/agent"
END
serve /srv/vendor 8000
apply site.yml
prints 'agent ready' /opt/agent/bin/agent
not test -e /tmp/install-agent.sh
