- hosts: db
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/role, content: database, mode: "0644"}
- hosts: web
  gather_facts: false
  become: true
  tasks:
    - copy: {dest: /etc/role, content: web server, mode: "0644"}
