become: true
vars:
  port: 3000
tasks:
  - name: Account
    user:
      name: quiz
      system: true
      home: /opt/quiz
  - name: Code
    sync:
      src: quiz
      dest: /opt/quiz
      owner: quiz
  - name: Settings
    file:
      dest: /opt/quiz/settings.json
      content: |
        {"port": {{ port }}, "greeting": "Hello from {{ target.name }}"}
  - name: Start the app
    become:
      user: quiz
    shell:
      script: nohup node server.js >quiz.log 2>&1 &
      working_dir: /opt/quiz
      unless: [pgrep, -u, quiz, -x, node]
  - name: Wait for the app
    wait:
      condition: port_open
      target: "{{ port }}"
      timeout: 60s
