become: true
tasks:
  - name: Greet
    module: greeting
    params:
      path: /etc/motd
      name: "{{ target.name }}"
