# The machine has no network, so only the controller can reach the CMS.
- name: Get the motto
  delegate_to: localhost
  become: false
  ansible.builtin.uri:
    url: "{{ lookup('env', 'CMS_URL') }}/{{ inventory_hostname }}"
    headers: {Authorization: "{{ vault_token }}"}
  register: cms
