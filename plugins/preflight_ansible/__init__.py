"""The plugin ``ansible``, which runs playbooks, roles and modules with Ansible itself."""
