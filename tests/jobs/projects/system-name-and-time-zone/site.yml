become: true
tasks:
  - name: Name
    hostname:
      name: "{{ target.name }}"
  - name: Time zone
    timezone:
      name: Asia/Tokyo
  - name: Login message
    file:
      dest: /etc/motd
      content: |
        {{ target.name }} runs {{ facts.os.name | capitalize }}. Ask the technicians before you change anything.
