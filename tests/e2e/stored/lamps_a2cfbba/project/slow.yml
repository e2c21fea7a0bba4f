tasks:
  - name: Test
    shell:
      script: |
        until_recorded() {
          until grep -q "\"text\":\"$1\"" .preflight/runs/slow/events.ndjson; do sleep 0.02; done
        }
        printf 'lamp... '; until_recorded 'lamp... '; echo WORN
        printf 'reel 1'; until_recorded 'reel 1'; printf '\rreel 2\n'
        exit 1
