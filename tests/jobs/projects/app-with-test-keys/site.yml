tasks:
  - name: The app, with its packages and its public key
    sync: {src: app, dest: /srv/app, exclude: [deploy_key]}
  - name: The app's private key
    file: {src: app/deploy_key, dest: /srv/app/deploy_key, mode: "0600", owner: www-data}
  - name: The public key, for the backup server
    file: {src: app/deploy_key.pub, dest: /srv/backup/app.pub}
