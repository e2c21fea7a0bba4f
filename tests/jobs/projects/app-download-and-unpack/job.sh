#!/bin/bash
# A tool is downloaded with its checksum, unpacked, linked into the path, and later upgraded.
machine server 2201
mkdir /srv/releases
serve /srv/releases 8000
release() {
    mkdir -p ~/"tool-$1/bin"
    printf '#!/bin/sh\necho %s\n' "$1" >~/"tool-$1/bin/tool"
    chmod +x ~/"tool-$1/bin/tool"
    tar -czf "/srv/releases/tool-$1.tar.gz" -C ~ "tool-$1"
    checksum=$(sha256sum "/srv/releases/tool-$1.tar.gz" | cut -d ' ' -f 1)
}
release 1.4.0
apply site.yml -e version=1.4.0 -e "checksum=$checksum"
prints 1.4.0 on server tool

release 1.5.0
apply site.yml -e version=1.5.0 -e "checksum=$checksum"
prints 1.5.0 on server tool
