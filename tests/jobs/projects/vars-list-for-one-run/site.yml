vars:
  admins: [anna]
  spared: [a.log]
  room: B12
  player: {loop: true}
tasks:
  - name: Publish the app
    sync: {src: app, dest: /srv/app, delete: true, exclude: "{{ spared }}"}
  - name: Write the access list
    file: {dest: /srv/access, content_template: access.j2}
