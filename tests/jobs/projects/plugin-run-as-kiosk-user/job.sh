#!/bin/bash
# An author tries a new plugin as the account whose file it manages, and then uses it.
machine lobby 2201
on lobby useradd -m kiosk
preflight plugin new note
preflight plugin run note -t lobby --apply --become-user kiosk \
    --params '{"path": "/home/kiosk/note", "content": "hello"}'
prints kiosk on lobby stat -c %U /home/kiosk/note
apply site.yml
prints welcome on lobby cat /home/kiosk/note
