become: true
tasks:
  - name: Banner
    file:
      dest: /etc/issue.net
      content: |
        Authorised use only
  - name: Warm the cache
    become:
      user: www-data
    shell:
      script: touch /tmp/cache-warmed
      creates: /tmp/cache-warmed
