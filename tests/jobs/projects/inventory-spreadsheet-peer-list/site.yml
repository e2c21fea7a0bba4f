become: true
tasks:
  - name: Peers
    file:
      dest: /etc/peers
      content_template: peers.j2
  - name: Lift notice
    when: floor | int > 0
    file:
      dest: /srv/notice.txt
      content: "Take the lift\n"
