tasks:
  - name: Leave a note
    file:
      dest: "{{ env.HOME }}/reached"
      content: "{{ facts.hostname }}"
