vars:
  driver: local
tasks:
  - name: Log driver
    shell:
      working_dir: /etc/docker
      script: |
        jq --arg driver {{ driver | quote }} '."log-driver" = $driver' daemon.json > daemon.json.new
        mv daemon.json.new daemon.json
      unless: [jq, -e, '."log-driver" == "{{ driver }}"', /etc/docker/daemon.json]
