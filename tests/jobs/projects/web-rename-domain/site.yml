tasks:
  - name: Find the pages
    shell:
      script: find /srv/www -name '*.html'
    read_only: true
    register: pages
  - name: Rewrite the links
    for_each: "{{ pages.stdout_lines }}"
    file_line:
      path: "{{ item }}"
      regex: 'http://old\.example\.org'
      replace: https://example.org
