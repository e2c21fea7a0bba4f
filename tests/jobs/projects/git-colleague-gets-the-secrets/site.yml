tasks:
  - name: Mail settings
    file:
      dest: /etc/msmtprc
      mode: "0600"
      content: |
        host mail.example.org
        password {{ secret('mail') }}
