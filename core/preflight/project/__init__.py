"""Load a project's files: playbooks, inventory and actions."""
