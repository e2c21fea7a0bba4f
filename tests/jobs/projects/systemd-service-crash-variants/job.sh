#!/bin/bash
# A crash is found whatever systemd does about it. Its journal reaches no alert and no status page.
debian13 lobby 2201
apply site.yml
# shellcheck disable=SC2016 # the service computes the 42, so that only its journal has it
crash='script=echo no $$((6*7)) GPU; sleep 3; exit 7'
roll_out() { preflight apply site.yml --waves 1 --soak 10s "$@"; }

refused 'player@left.service has failed (exit code 7)' roll_out -e "$crash"
refused 'no 42 GPU' preflight health site.yml
refused 'no 42 GPU' preflight health site.yml --output junit
preflight watch >/run/seen || true
preflight watch --output json >>/run/seen || true
preflight status --output json >>/run/seen || true
preflight status --output html >>/run/seen || true
mentions 'player@left.service has failed' cat /run/seen
not grep '42 GPU' /run/seen

# A run that leaves the service out does not fail, and does not clear the verdict.
preflight apply site.yml -e "$crash" --skip-tags player
refused unhealthy preflight status --exit-code
preflight apply site.yml -e "$crash" -e watched=false
not grep unhealthy <<<"$(preflight status)"

refused 'has crashed since the last task' roll_out -e "$crash" -e restart=on-failure
refused 'has not yet stayed up for a minute' preflight health site.yml
preflight apply site.yml --waves 1 --soak 1s --processes 2

report=$(refused 'sign.service of kiosk has crashed' preflight apply user.yml --waves 1 --soak 10s)
mentions 'no font found' echo "$report"

on lobby ln -sf /bin/false /usr/bin/journalctl
refused 'has crashed since the last task' roll_out -e "$crash" -e restart=always
refused 'has not yet stayed up for a minute' preflight health site.yml

# Without a journal, a slow crash loop is still found, and a single exit is not called healthy.
refused 'has crashed since the last task' roll_out -e 'script=sleep 12; exit 7' -e restart=always --soak 15s
on lobby systemctl stop player@left # or systemd could start the next script before the task does
# The exit falls between two checks of the soak, which would otherwise see its cause.
once='script=[ ! -e /run/crashed ] || exec sleep 1000; touch /run/crashed; sleep 3.5; exit 7'
refused 'since the last task' roll_out -e "$once" -e restart=always
