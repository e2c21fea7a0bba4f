tasks:
  - name: No password for the group sudo
    file_line:
      path: /etc/sudoers
      regex: ^%sudo
      line: "%sudo ALL=(ALL:ALL) NOPASSWD: ALL"
      validate: [visudo, -cf, "%s"]
  - name: Keep the proxy
    file_line:
      path: /etc/sudoers
      after: Defaults*
      line: Defaults env_keep += "http_proxy https_proxy"
      validate: [visudo, -cf, "%s"]
