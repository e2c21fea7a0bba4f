become: true
tasks:
  - name: Pages
    sync:
      src: pages
      dest: /srv/www
      delete: true
  - name: Rules for search engines
    file:
      dest: /srv/www/robots.txt
      content: |
        User-agent: *
        {{ 'Allow' if preflight.environment == 'production' else 'Disallow' }}: /
