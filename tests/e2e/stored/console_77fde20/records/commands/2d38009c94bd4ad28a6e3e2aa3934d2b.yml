name: '! echo answer'
tasks:
- name: echo answer
  id: preflight-one-off-sh
  shell:
    script: set +e; echo answer
  read_only: true
