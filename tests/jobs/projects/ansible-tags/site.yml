tasks:
  - name: Create the log folder
    tags: always
    directory:
      path: /var/log/exhibit
  - name: Copy the page
    tags: content
    file:
      dest: /srv/exhibit/index.html
      content: Amber
  - name: Write the settings
    tags: config
    file:
      dest: /etc/exhibit.conf
      content: fullscreen=true
  - name: Clear the cache
    tags: [never, reset]
    directory:
      path: /var/cache/exhibit
      ensure: absent
  - name: Reload
    tags: config
    on_change: Write the settings
    shell:
      script: echo reloaded >> /var/log/exhibit/events
