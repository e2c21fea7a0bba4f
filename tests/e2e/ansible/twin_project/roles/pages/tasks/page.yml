- name: Page {{ page.key }}
  ansible.builtin.template:
    src: page.html.j2
    dest: /opt/pages/{{ page.key }}.html
    group: "{{ pages_group }}"
    mode: "{{ page.value.mode }}"
    validate: grep -q h1 %s
  notify: content changed
