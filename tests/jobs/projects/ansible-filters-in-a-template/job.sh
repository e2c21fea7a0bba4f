#!/bin/bash
# A role's template builds a JSON file with the usual filters.
apply site.yml
prints '{"level":"debug","size":10}' jq -cS .log /etc/monitor.json
prints '["lobby:9100","cafe:9200"]' jq -c .targets /etc/monitor.json
prints '[22,80,443]' jq -c .ports /etc/monitor.json
prints 'metrics.example.org city_museum https' jq -r '[.host, .site, .scheme] | join(" ")' /etc/monitor.json
