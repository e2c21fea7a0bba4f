tasks:
  - name: Wait
    shell:
      script: sleep 4711
