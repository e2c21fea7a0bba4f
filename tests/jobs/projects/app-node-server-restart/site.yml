tasks:
  - name: Code
    sync:
      src: app
      dest: /opt/quiz
  - name: Restart
    on_change: Code
    shell:
      working_dir: /opt/quiz
      script: |
        if [ -f /run/quiz.pid ]; then
          kill "$(cat /run/quiz.pid)" || true
          sleep 1
        fi
        nohup node server.js >/var/log/quiz.log 2>&1 &
        echo $! >/run/quiz.pid
  - name: Wait for the server
    wait:
      condition: port_open
      target: "8082"
      timeout: 20s
