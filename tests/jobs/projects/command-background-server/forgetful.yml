tasks:
  - name: Start a server without redirecting its output
    shell: {script: "nohup busybox httpd -f -p 127.0.0.1:{{ first_port }} &"}
