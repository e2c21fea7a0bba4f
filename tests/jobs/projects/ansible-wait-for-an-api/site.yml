vars:
  state: "{{ answer.stdout | from_json }}"
tasks:
  - name: Wait for the port
    wait:
      condition: port_open
      target: 8000
  - name: Wait for the API
    shell:
      script: curl -sf http://127.0.0.1:8000/state
    register: answer
    read_only: true
    retries: 5
    failed_when: answer.rc != 0 or (answer.stdout | from_json).status != 'ready'
  - name: List the open rooms
    file:
      dest: /etc/open-rooms
      content: "{{ state.rooms | selectattr('open') | map(attribute='name') | join('\n') }}\n"
