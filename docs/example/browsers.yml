name: Browser kiosks
targets: browsers
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

health:
  - {name: Page, shell: {cmd: preflight-app, args: [health]}}
  - {name: Picture, retries: 2, screen: {}}

tasks:
  - {name: Browser time zone, timezone: {name: "{{ time_zone }}"}}
  - {name: Browser updates, tags: updates, uses: preflight/linux-updates, with: {start: 2, end: 5}}

  - name: Browser kiosk
    uses: preflight/linux-kiosk
    with:
      url: "{{ page }}"
      screen_hours: "{{ opening_hours }}"
      rotate: "{{ rotation }}"
      hide_pointer: true # for a touch screen; delete this line if visitors have a mouse
