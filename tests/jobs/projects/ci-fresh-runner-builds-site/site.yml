become: true
tasks:
  - name: Built site
    sync:
      src: build
      dest: /srv/news
      delete: true
  - name: Token
    file:
      dest: /etc/news.token
      content: secret:token
      mode: "0600"
