inventory:
  hosts:
    - name: server
      address: 127.0.0.1
      port: 2201
      username: deploy
      private_key: secret:ssh_key
      known_hosts_file: known_hosts
      host_key_policy: strict
