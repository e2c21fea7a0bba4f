- name: Exhibits
  hosts: exhibits
  vars:
    opening_hour: 10
  pre_tasks:
    - name: Read the login's name
      ansible.builtin.command: id -un
      register: login
      changed_when: false
    - name: Write a file as the login
      ansible.builtin.copy: {dest: "~/login", content: "{{ login.stdout }} {{ ansible_facts.user_id }}\n"}
  roles:
    - {role: player, become: true}
    - {role: pages, become: true, pages_title: From the play}
  post_tasks:
    - name: Read the environment of the login and of root
      ansible.builtin.shell: echo "$USER $HOME $PWD $PATH $LANG $LC_ALL $SUDO_USER $(umask)"
      become: "{{ item }}"
      loop: [false, true]
      register: environments
      changed_when: false
    - name: Write the environments
      ansible.builtin.copy:
        dest: "~/environments"
        content: "{{ environments.results | map(attribute='stdout') | join('; ') }}"
    - name: Count the runs
      ansible.builtin.shell: echo run >> ~/runs

- name: Other machines
  hosts: offices
  tasks:
    - name: Write a file that no exhibit gets
      ansible.builtin.copy: {dest: "~/office", content: ""}

- name: Packages
  hosts: all
  become: true
  gather_facts: false
  roles: [packages]
