#!/bin/bash
# An operator with a strict umask publishes pages and scripts that are not in Git.
fill() {
    mkdir -p "$1/bin"
    echo page >"$1/index.html"
    printf '#!/bin/sh\necho started\n' >"$1/bin/start"
    chmod +x "$1/bin/start"
}
machine lobby 2201
on lobby install -d -o deploy /srv/site /srv/tools
(umask 077 && fill tools)
umask 027
fill site
mkdir site/.well-known
echo 'Contact: mailto:web@example.org' >site/.well-known/security.txt

apply site.yml
for folder in /srv/site /srv/tools; do
    prints started on lobby runuser -u nobody "$folder/bin/start"
    prints 644 on lobby stat -c %a "$folder/index.html"
done
on lobby runuser -u nobody cat /srv/site/.well-known/security.txt
