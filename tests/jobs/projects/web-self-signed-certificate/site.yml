vars:
  tls_dir: /etc/nginx/tls
tasks:
  - name: Folder for the certificate
    directory:
      path: "{{ tls_dir }}"
      mode: "0750"
  - name: Create the certificate
    shell:
      script: >
        openssl req -x509 -nodes -days 365 -subj /CN=localhost
        -newkey ec -pkeyopt ec_paramgen_curve:prime256v1
        -keyout {{ tls_dir }}/intranet.key -out {{ tls_dir }}/intranet.crt
      creates: "{{ tls_dir }}/intranet.crt"
  - name: Protect the key
    file:
      dest: "{{ tls_dir }}/intranet.key"
      mode: "0600"
  - name: Server block
    file:
      dest: /etc/nginx/sites-available/default
      content: |
        server {
            listen 8443 ssl;
            ssl_certificate {{ tls_dir }}/intranet.crt;
            ssl_certificate_key {{ tls_dir }}/intranet.key;
            return 200 intranet;
        }
