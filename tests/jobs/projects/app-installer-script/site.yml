tasks:
  - name: Look for the agent
    stat:
      path: /opt/agent/bin/agent
    register: agent
  - name: Download the installer
    when: not agent.exists
    download:
      url: http://127.0.0.1:8000/install.sh
      dest: /tmp/install-agent.sh
  - name: Run the installer
    when: not agent.exists
    shell:
      script: sh /tmp/install-agent.sh
      env:
        PREFIX: /opt/agent
  - name: Remove the installer
    file:
      dest: /tmp/install-agent.sh
      ensure: absent
