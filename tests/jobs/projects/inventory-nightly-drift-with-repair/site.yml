become: true
tasks:
  - name: Notice
    file:
      dest: /srv/notice.txt
      content: Open until 18:00
