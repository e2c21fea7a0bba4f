tasks:
  - name: Token
    file_line:
      path: /etc/agent.conf
      like: token=*
      line: token={{ token }}
