"""Run Ansible's playbooks, roles and modules unchanged."""

from preflight_ansible.plugin import Ansible
from preflight_sdk import serve

if __name__ == "__main__":
    serve(Ansible)
