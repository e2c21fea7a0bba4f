tasks:
  - name: Key
    file:
      dest: /etc/shop/key.pem
      content: secret:tls
      mode: "0600"
  - name: Certificate
    file:
      dest: /etc/shop/cert.pem
      src: cert.pem
  - name: Server
    file:
      dest: /etc/shop/nginx.conf
      src: nginx.conf
      validate: [nginx, -t, -c, "%s"]
