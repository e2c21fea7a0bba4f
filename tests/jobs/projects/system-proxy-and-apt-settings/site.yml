vars:
  proxy: http://proxy.example.org:3128
  direct:
    - localhost
    - 127.0.0.1
    - .example.org
tasks:
  - name: Settings for apt
    file:
      dest: /etc/apt/apt.conf.d/zz-site
      content: |
        Acquire::http::Proxy "{{ proxy }}";
        APT::Periodic::Unattended-Upgrade "1";
  - name: Proxy for all programs
    for_each:
      - http_proxy
      - https_proxy
    file_line:
      path: /etc/environment
      regex: ^{{ item }}=
      line: '{{ item }}="{{ proxy }}"'
  - name: Exceptions
    file:
      dest: /etc/profile.d/no-proxy.sh
      content: |
        export no_proxy={{ direct | join(',') }}
