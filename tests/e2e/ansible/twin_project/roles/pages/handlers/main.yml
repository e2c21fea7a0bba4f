- name: Build the index
  listen: content changed
  ansible.builtin.shell: ls *.html >> index
  args: {chdir: /opt/pages}
  environment: {LC_ALL: C}
