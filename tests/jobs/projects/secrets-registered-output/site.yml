tasks:
  - name: Build the login line
    shell:
      script: printf 'password=%s\n' "$PASSWORD"
      env: {PASSWORD: "secret:db"}
    read_only: true
    register: login
  - name: Test the password
    shell:
      script: test -n "$PASSWORD" && echo accepted
      env: {PASSWORD: "secret:db"}
    read_only: true
    register: trial
  - name: Find the machine's role
    shell: {script: echo role=kiosk}
    read_only: true
    register: role
  - name: Write the public files
    for_each: [role]
    file:
      content_template: "{{ item }}.j2"
      dest: /etc/exhibit/{{ item }}.conf
  - name: Write the login
    file:
      content: "{{ login.stdout }}\n"
      dest: /etc/exhibit/login.conf
      mode: "0600"
