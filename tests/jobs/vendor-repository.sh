#!/bin/sh
# Replaces the machine's package sources with a vendor's repository.
set -eu
publish() { # NAME VERSION [CONTROL LINE]
    mkdir -p "/tmp/$1-$2/DEBIAN"
    printf '%s\n' "Package: $1" "Version: $2" 'Architecture: all' 'Description: An example' \
        'Maintainer: Vendor <vendor@example.org>' ${3:+"$3"} >"/tmp/$1-$2/DEBIAN/control"
    deb=$1_$2.deb
    dpkg-deb --build "/tmp/$1-$2" "$deb" >/dev/null
    cat "/tmp/$1-$2/DEBIAN/control" >>Packages
    printf '%s\n' "Filename: ./$deb" "Size: $(wc -c <"$deb")" \
        "SHA256: $(sha256sum <"$deb" | cut -c 1-64)" '' >>Packages
}
mkdir /srv/vendor
cd /srv/vendor
publish old-codec 1
publish new-codec 1 'Conflicts: old-codec'
publish player 1 'Depends: old-codec'
publish player 2 'Depends: new-codec'
publish viewer 1 'Recommends: viewer-fonts'
publish viewer-fonts 1
publish editor 1 'Depends: lost-library'
echo 'deb [trusted=yes] file:/srv/vendor ./' >/etc/apt/sources.list
apt-get update -qq
apt-get install -qqy player=1
