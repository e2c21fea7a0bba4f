become: true
tasks:
  - name: Only the team may deploy
    authorized_key: {user: deploy, src: team.pub, exclusive: true}
  - name: The operator's first key no longer opens root
    authorized_key: {user: root, src: next.pub, exclusive: true}
