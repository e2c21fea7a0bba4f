# The manual of 0.13.0 printed this task, so playbooks have it.
- name: Resolution
  uses: preflight/linux-app
  with:
    name: resolution
    username: kiosk
    command: sleep
    args: [infinity]
    probe:
      - sh
      - -ec
      - |
        wlr-randr | grep 'px.*current' | grep -qvF " $0 px" || exit 0 # it is set already
        for monitor in $(wlopm | sed -n '/^NOOP/d; s/ on$//p'); do    # each real one that is on
          wlr-randr --output "$monitor" --mode "$0"
        done
      - "{{ resolution }}"
