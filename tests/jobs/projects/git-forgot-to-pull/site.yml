tasks:
  - name: Information
    for_each:
      - hours.txt
      - prices.txt
    file:
      src: "{{ item }}"
      dest: /srv/info/{{ item }}
