#!/bin/bash
# A vendor's .deb file is installed, and one of its settings is changed.
mkdir -p ~/package/DEBIAN ~/package/usr/bin ~/package/etc
printf '%s\n' 'Package: ticket-printer' 'Version: 1.2' 'Architecture: all' \
    'Maintainer: Vendor <vendor@example.org>' 'Description: Prints tickets' >~/package/DEBIAN/control
printf '#!/bin/sh\ncat /etc/ticket-printer.conf\n' >~/package/usr/bin/ticket-printer
chmod +x ~/package/usr/bin/ticket-printer
echo paper=A4 >~/package/etc/ticket-printer.conf
dpkg-deb --build ~/package ticket-printer_1.2_all.deb
apply site.yml
mentions 'Status: install ok installed' dpkg --status ticket-printer
prints paper=roll ticket-printer
