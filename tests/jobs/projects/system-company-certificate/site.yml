tasks:
  - name: Certificate
    file:
      src: company.pem
      dest: /usr/local/share/ca-certificates/company.crt
  - name: Update the list of certificates
    on_change: Certificate
    shell:
      cmd: update-ca-certificates
