vars:
  version: v1
tasks:
  - name: Code
    uses: preflight/linux-git-sync
    with:
      repo: git://127.0.0.1/app.git
      dest: /home/deploy/app
      ref: "{{ version }}"
  - name: Run the new code
    on_change: Code
    shell:
      script: node app/main.js > output
