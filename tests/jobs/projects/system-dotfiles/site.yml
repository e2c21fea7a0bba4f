become:
  user: anna
tasks:
  - name: Git settings
    file:
      dest: /home/anna/.gitconfig
      content: |
        [user]
            name = Anna Müller
            email = anna@example.org
  - name: SSH folder
    directory:
      path: /home/anna/.ssh
      mode: "0700"
  - name: SSH alias
    file:
      dest: /home/anna/.ssh/config
      mode: "0600"
      content: |
        Host nas
            HostName 192.0.2.5
  - name: Aliases
    file_line:
      path: /home/anna/.bashrc
      marker: "# {mark} aliases"
      block: |
        alias ll='ls -l'
        alias ..='cd ..'
  - name: Search path
    file_line:
      path: /home/anna/.bashrc
      marker: "# {mark} path"
      block: export PATH="$HOME/tools:$PATH"
