become: true
tasks:
  - name: Leave sudo before anything replaces it
    user: {name: deploy, groups: [], only_groups: true}
