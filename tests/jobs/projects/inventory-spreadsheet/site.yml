become: true
tasks:
  - name: Description
    file:
      dest: /etc/exhibit
      content: |
        {{ room }}, {{ volume }}, {{ 'touch' if touch else 'no input' }}
