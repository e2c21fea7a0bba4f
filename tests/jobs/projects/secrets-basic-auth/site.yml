tasks:
  - name: Password file
    shell:
      script: |
        echo "staff:$(echo "$PASSWORD" | openssl passwd -apr1 -stdin)" > /etc/nginx/htpasswd
      env:
        PASSWORD: secret:staff
      creates: /etc/nginx/htpasswd
  - name: Protect the password file
    file:
      dest: /etc/nginx/htpasswd
      group: www-data
      mode: "0640"
  - name: Page
    file:
      dest: /var/www/staff/index.html
      content: Rota
  - name: Server block
    file:
      dest: /etc/nginx/sites-available/default
      content: |
        server {
            listen 8080;
            root /var/www/staff;
            auth_basic Staff;
            auth_basic_user_file /etc/nginx/htpasswd;
        }
