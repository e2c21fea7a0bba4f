tasks:
  - name: Create the repository
    shell:
      script: git init --bare /srv/repository.git
    register: init
    changed_when: "'Reinitialized' not in init.stdout"
  - name: Set the branch
    when: init is changed
    shell:
      script: git -C /srv/repository.git config init.defaultBranch main
  - name: Look for the setting
    shell:
      script: grep -q audit=on /etc/exhibit.conf
    register: audit
    changed_when: false
    failed_when: audit.rc > 2
  - name: Add the setting
    when: audit.rc != 0
    shell:
      script: echo audit=on >> /etc/exhibit.conf
  - name: Ask the player for its version
    shell:
      script: player --version
    register: player
    changed_when: false
    ignore_errors: true
  - name: Note the result
    file:
      dest: /etc/player-state
      content: "{{ 'no player' if player is failed else player.stdout }}"
