name: Signs
targets: signs
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

health:
  - {name: Slideshow, shell: {cmd: preflight-app, args: [health]}}
  - {name: Slide, screen: {}}

tasks:
  - {name: Sign time zone, timezone: {name: "{{ time_zone }}"}}
  - {name: Sign updates, tags: updates, uses: preflight/linux-updates, with: {start: 2, end: 5}}

  # The names in this folder say when each slide shows: see `preflight help slideshow`.
  - name: Slides
    tags: slides
    uses: preflight/linux-kiosk
    with:
      media_folder: slides
      slideshow: true
      screen_hours: "{{ opening_hours }}"
      rotate: "{{ rotation }}"
      hide_pointer: true
