tasks:
  - name: Code
    sync:
      src: sign
      dest: /opt/sign
      delete: true
      exclude:
        - node_modules/
        - package-lock.json
  - name: Dependencies
    on_change: Code
    shell:
      script: npm install --offline --omit=dev --no-audit --no-fund
      working_dir: /opt/sign
      env:
        NODE_ENV: production
