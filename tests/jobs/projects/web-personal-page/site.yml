tasks:
  - name: Page
    sync:
      src: page
      dest: "{{ env.HOME }}/public_html"
      delete: true
  - name: Documents
    sync:
      src: documents
      dest: "{{ env.HOME }}/public_html/docs"
      delete: true
