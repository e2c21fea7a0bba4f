- name: Folder
  ansible.builtin.file: {path: "{{ folder }}", state: directory, mode: "2775", group: www-data}
