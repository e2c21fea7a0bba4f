#!/bin/bash
# In an office, the vendor's server is behind a proxy with a login, and the intranet is exempt.
# The operator's shell also has a SOCKS proxy and a missing CA file that are meant for other programs.
mkdir /srv/vendor /srv/intranet
echo trailer >/srv/vendor/trailer.mp4
echo welcome >/srv/intranet/welcome.mp4
printf 'A:127.0.0.9\nD:*\n' >/etc/vendor.conf
printf 'D:127.0.0.9\n' >/etc/intranet.conf
busybox httpd -p 127.0.0.1:8000 -h /srv/vendor -c /etc/vendor.conf
busybox httpd -p 127.0.1.1:8000 -h /srv/intranet -c /etc/intranet.conf
printf 'Port 3128\nListen 127.0.0.1\nBind 127.0.0.9\nBasicAuth anna open-sesame-12\n' >/etc/tinyproxy.conf
tinyproxy -c /etc/tinyproxy.conf
not curl -sf http://127.0.0.1:8000/trailer.mp4
export http_proxy=http://anna:open-sesame-12@127.0.0.1:3128 no_proxy=.example.org,127.0.1.0/24
export ALL_PROXY=socks5://127.0.0.1:1080 REQUESTS_CA_BUNDLE=/etc/pip/missing.pem
prints trailer curl -sf --retry 5 --retry-connrefused http://127.0.0.1:8000/trailer.mp4
apply site.yml
for via in target controller; do
  prints trailer cat "/srv/media/$via/trailer.mp4"
  prints welcome cat "/srv/media/$via/welcome.mp4"
done
not grep -r open-sesame-12 .preflight
