targets: here
tasks:
  - name: Start a server that detaches itself, and logs each request to its output
    shell:
      script: |
        setsid sh -c 'touch /tmp/server.started; exec busybox httpd -f -v -h /tmp/here -p 127.0.0.1:8101' &
        until [ -e /tmp/server.started ]; do sleep 0.1; done
      creates: /tmp/server.started
