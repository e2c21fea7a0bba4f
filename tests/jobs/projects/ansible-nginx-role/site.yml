---
name: Web servers
targets: webservers
become: true
tasks:
  - uses: nginx
