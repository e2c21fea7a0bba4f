tasks:
  - name: Set up the database
    shell:
      script: |
        echo "using secret:db" >/srv/setup.log
        umask 077
        printenv PASSWORD >/srv/db-password
      env:
        PASSWORD: secret:db
      creates: /srv/db-password
