tasks:
  - name: Copy the app
    sync: {src: app, dest: /opt/app, exclude: [drafts/], owner: nobody}
