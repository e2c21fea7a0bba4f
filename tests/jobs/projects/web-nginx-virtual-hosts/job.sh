#!/bin/bash
# Two sites get an nginx server block each, and Debian's default site is switched off.
machine web1 2201
apply site.yml
on web1 nginx -t
on web1 nginx
prints 'Shop' curl -sf -H 'Host: shop.example.org' http://127.0.0.1/
prints 'Blog' curl -sf -H 'Host: blog.example.org' http://127.0.0.1/
not on web1 test -L /etc/nginx/sites-enabled/default
