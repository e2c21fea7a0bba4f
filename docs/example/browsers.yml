name: Browser kiosks
targets: browsers
become: true
rollout: {waves: [1, 25%, rest], soak: 2m}

tasks:
  - {name: Kiosk desktop, uses: museum/desktop}
  - {name: Kiosk at night, uses: museum/night}

  - name: Browser
    uses: preflight/linux-browser
    with: {username: kiosk, url: "{{ page }}", restart: true}

  - name: Restart the kiosk
    on_change: [Kiosk desktop]
    reboot: {condition: always}

health:
  - name: The page loads
    shell:
      cmd: curl
      args: [--fail, --silent, --show-error, --location, --max-time, 20, --output, /dev/null, --url, "{{ page }}"]
  - name: The browser runs
    retries: 6 # a minute, for a machine that has just restarted
    shell: {cmd: pgrep, args: [chromium]}
  - name: The screen is awake # at night, it goes dark again after five minutes
    shell: {cmd: /usr/local/bin/screen-hours, args: [wake]}
  - name: The screen shows a page
    retries: 4
    screen: {min_content: 5%} # an error page has less
  - name: It is the right page
    when: picture is defined
    retries: 4
    screen: {like: "{{ picture }}"}
