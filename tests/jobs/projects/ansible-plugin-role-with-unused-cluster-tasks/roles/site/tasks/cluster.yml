- name: Join the balancer
  command: balancer add {{ inventory_hostname }}
  delegate_to: balancer
