become: true
import:
  - playbooks/db.yml
  - playbooks/web.yml
tasks:
  - name: Login message
    file:
      dest: /etc/motd
      content: |
        {{ inventory_hostname }} is in {{ stage }}
