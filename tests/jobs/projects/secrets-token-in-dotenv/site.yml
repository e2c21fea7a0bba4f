vars:
  api_token: secret:api
tasks:
  - name: Private file
    file:
      dest: /srv/bot/.env
      mode: "0600"
  - name: Token
    file_line:
      path: /srv/bot/.env
      like: API_TOKEN=*
      line: API_TOKEN={{ api_token | quote }}
