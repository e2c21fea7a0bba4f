vars:
  sites: [shop, blog]
  folders: [public, logs]
  retired_sites: []
tasks:
  - name: Create the folders
    for_each: "{{ sites | product(folders) | list }}"
    directory:
      path: /srv/{{ item.0 }}/{{ item.1 }}
      owner: www-data
      mode: 0750
  - name: Add the names
    for_each: "{{ sites }}"
    file_line:
      path: /etc/hosts
      marker: "# {mark} {{ item }}"
      block: 192.0.2.{{ index + 1 }} {{ item }}
  - name: Remove retired sites
    for_each: "{{ retired_sites }}"
    directory:
      path: /srv/{{ item }}
      ensure: absent
  - name: Copy extra files
    for_each: "{{ extra_files }}"
    when: extra_files is defined
    file:
      src: "{{ item.src }}"
      dest: "{{ item.dest }}"
