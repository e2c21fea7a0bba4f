become: true
tasks:
  - name: Record the revision
    file:
      dest: /srv/app/REVISION
      content: "{{ revision }}"
