#!/bin/bash
# Services that end without a crash halt nothing and raise no alert, and nor does an unwatched one.
debian13 lobby 2201
debian13 shop 2202
apply site.yml --waves 1,rest --soak 8s
prints inactive on shop systemctl show --value -p ActiveState player
prints failed on shop systemctl show --value -p ActiveState java
test "$(on shop systemctl show --value -p NRestarts slides)" -gt 0
mentions 'slides.service is' preflight health site.yml -v
preflight watch
preflight status --exit-code

# The verdict is the same without a journal.
on lobby ln -sf /bin/false /usr/bin/journalctl
preflight health site.yml
