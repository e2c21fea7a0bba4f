become: true
tasks:
  - name: The app
    sync: {src: app, dest: /srv/private, exclude: [.env]}
  - name: Its settings
    file: {src: app/.env, dest: /srv/private/.env, mode: "0600"}
