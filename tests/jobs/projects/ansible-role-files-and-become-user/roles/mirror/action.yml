tasks:
  - name: Create the account
    user:
      name: "{{ mirror_user }}"
      system: true
      home: "{{ mirror_home }}"
      shell: /usr/sbin/nologin
  - name: Copy the rules
    sync:
      src: rules/
      dest: "{{ mirror_home }}/rules/"
      owner: "{{ mirror_user }}"
      mode: 0640
  - name: Create a key
    become:
      user: "{{ mirror_user }}"
    shell:
      script: |
        mkdir -p -m 700 ~/.ssh
        ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519
      creates: "{{ mirror_home }}/.ssh/id_ed25519"
  - name: Read the public key
    shell:
      script: cat {{ mirror_home }}/.ssh/id_ed25519.pub
    read_only: true
    register: public_key
  - name: Publish the public key
    file:
      dest: /etc/mirror.pub
      content: "{{ public_key.stdout }}\n"
