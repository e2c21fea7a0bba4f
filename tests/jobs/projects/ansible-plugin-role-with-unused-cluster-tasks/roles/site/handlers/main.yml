- name: Note the deployment
  shell: echo {{ inventory_hostname }} >>{{ playbook_dir }}/deployed.txt
  delegate_to: localhost
- name: Reload the balancer
  command: balancer reload
  delegate_to: balancer
