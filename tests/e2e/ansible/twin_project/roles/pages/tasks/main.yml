- name: Variables of the system
  ansible.builtin.include_vars: "{{ item }}"
  with_first_found: ["{{ ansible_facts.os_family }}.yml", other.yml]

- name: Ask the CMS
  ansible.builtin.import_tasks: cms.yml

- name: Footer
  ansible.builtin.set_fact:
    footer:
      - "{{ lookup('file', 'credits.txt') }}"
      - "{{ lookup('env', 'CURATOR') }}"
      - "{{ lookup('pipe', 'basename $PWD') }}"
      - "{{ cms.json.motto }}"
      - "Opens at {{ opening_hour | default(9) }}"

- name: Pages
  ansible.builtin.include_tasks: page.yml
  loop: "{{ pages | dict2items }}"
  loop_control: {loop_var: page}

- name: Folder for videos
  ansible.builtin.include_role: {name: folders}
  vars: {folder: /opt/videos}

- name: Key
  ansible.builtin.copy: {src: signing.key, dest: /opt/pages/signing.key, mode: "0400"}
  no_log: true

- name: Playlist
  ansible.builtin.lineinfile: {path: /opt/videos/playlist, line: "{{ item }}.mp4", create: true}
  with_items: [whales, seals, crabs]
  when: item != 'seals'
  notify: content changed

- name: Run the handlers now
  ansible.builtin.meta: flush_handlers

- name: Use the 4K video if there is one
  block:
    - name: Look for the 4K video
      ansible.builtin.command: test -e /opt/videos/4k.mp4
      changed_when: false
    - name: Choose 4K
      ansible.builtin.set_fact: {quality: 4k}
  rescue:
    - name: Choose HD
      ansible.builtin.set_fact: {quality: "hd, after {{ ansible_failed_result.rc }}"}
  always:
    - name: Quality
      ansible.builtin.copy: {dest: /opt/videos/quality, content: "{{ quality }}"}

- name: Fetch the index
  ansible.builtin.fetch: {src: /opt/pages/index, dest: fetched}
