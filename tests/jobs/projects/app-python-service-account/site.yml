become: true
tasks:
  - name: Account
    user:
      name: guestbook
      system: true
      home: /var/lib/guestbook
  - name: Page
    file:
      dest: /var/lib/guestbook/www/index.html
      content: "Sign here\n"
      owner: guestbook
  - name: Start
    become:
      user: guestbook
    shell:
      working_dir: /var/lib/guestbook
      script: nohup python3 -m http.server 8083 --bind 127.0.0.1 -d www >server.log 2>&1 &
      unless: [sh, -c, "curl -fs http://127.0.0.1:8083/ || exit 1"]
  - name: Wait for the server
    wait:
      condition: port_open
      target: "8083"
      timeout: 20s
