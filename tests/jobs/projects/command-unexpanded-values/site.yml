tasks:
  - name: Read the requirement
    shell: {script: "echo 'python >= 3.9'"}
    register: requirement
    changed_when: false
  - name: There is a requirement
    assert: {that: requirement.stdout}
  - name: Run a tool from another folder
    shell:
      script: greet >/srv/greeting
      env: {PATH: "{{ env.PATH }}:/opt/bin"}
      creates: /srv/greeting
  - name: Fill in a placeholder
    shell:
      script: echo "$TITLE" >/srv/title
      env: {TITLE: "{{ 'Hall: $TITLE' | replace('$TITLE', 'Minerals') }}"}
      creates: /srv/title
  - name: Make a folder in the home
    shell:
      cmd: mkdir
      args: ["{{ env.HOME }}/videos"]
      creates: "{{ env.HOME }}/videos"
