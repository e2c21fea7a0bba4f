"""The plugin ``ansible``, which runs Ansible's playbooks, roles and modules unchanged.

Each task starts one ``ansible-playbook`` for its target. That process loads the files in
``in_ansible/``, which send its commands and results to this plugin over a private socket. The
plugin runs the commands through its handle. No file outside ``in_ansible/`` imports Ansible.
"""
