# The test writes vault.yml next to this file, and host_vars/pc/vault.yml.
ansible_become_password: "{{ vault_sudo_password }}"
gallery: Oceans
volume: 40
