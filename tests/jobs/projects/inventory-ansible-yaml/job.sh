#!/bin/bash
# A YAML inventory with a range of hosts fills a load balancer's list of servers.
apply site.yml
mentions 'server 127.0.0.1:9001 weight=1;' nginx -T
mentions 'server 127.0.0.1:9002 weight=5;' nginx -T
mentions 'server 127.0.0.1:9003 weight=1;' nginx -T
