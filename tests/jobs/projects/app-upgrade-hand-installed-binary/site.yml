vars:
  wanted: 2.10.0
tasks:
  - name: Read the installed version
    shell:
      script: exporter --version || echo v0
    read_only: true
    register: installed
  - name: Download the new version
    when: installed.stdout | regex_search('[0-9.]+') is version(wanted, '<')
    download:
      url: http://127.0.0.1:8000/v{{ wanted }}/exporter-{{ facts.os.family }}
      dest: /usr/local/bin/exporter
      mode: "0755"
