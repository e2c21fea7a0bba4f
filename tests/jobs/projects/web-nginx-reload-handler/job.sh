#!/bin/bash
# nginx is started if it is not running, and reloaded when a redirect changes.
apply site.yml
prints 'https://example.org/spring' curl -s -o /dev/null -w '%{redirect_url}' http://127.0.0.1:8080/offer

sed -i s/spring/summer/ site.yml
apply site.yml
eventually sh -c 'curl -sI http://127.0.0.1:8080/offer | grep summer'
