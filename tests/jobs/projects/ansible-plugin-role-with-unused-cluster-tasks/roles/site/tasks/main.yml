- import_tasks: inputs.yml
  run_once: true
  delegate_to: localhost
- name: Settings
  become: true
  template: {src: site.conf.j2, dest: /etc/site.conf, mode: "0644"}
  notify: Note the deployment
- name: Elect a leader
  command: site-elect
  run_once: true
  when: site_clustered
- include_tasks: cluster.yml
  when: site_clustered
