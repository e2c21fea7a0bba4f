#!/bin/bash
# Download a tool with a checksum, put it on the PATH, and upgrade it.
machine lobby 2201
mkdir mirror
serve "$PWD/mirror" 8084
for version in 1.0 1.1; do
    mkdir -p "tool-$version/bin"
    printf '#!/bin/sh\necho %s\n' "$version" >"tool-$version/bin/tool"
    chmod +x "tool-$version/bin/tool"
    tar -czf "mirror/tool-$version.tar.gz" "tool-$version"
    digest=$(sha256sum "mirror/tool-$version.tar.gz" | cut -d' ' -f1)
    apply site.yml -e "version=$version" -e "digest=$digest"
    prints "$version" on lobby /usr/local/bin/tool
done
