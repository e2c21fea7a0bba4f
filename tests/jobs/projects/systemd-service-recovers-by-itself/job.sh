#!/bin/bash
# A crashing player reads its settings by itself, so no task restarts it.
debian13 lobby 2201
preflight apply site.yml -e seconds=4
is_unhealthy() { ! preflight health site.yml; }
eventually is_unhealthy

# An unrelated change does not make it look healthy, even without a soak.
refused 'has crashed since the last task' preflight apply site.yml -e seconds=4 -e note=b

# The crashes before the fix do not count.
apply site.yml --waves 1 --soak 2s
preflight health site.yml
