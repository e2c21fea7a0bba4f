"""What the plugin refuses, and what to write instead.

The scan before a run and the guards during a run both take their messages from here.
"""

from __future__ import annotations

CONTROLLER_NAMES = frozenset({"localhost", "127.0.0.1", "::1"})
"""The host names that Ansible takes for the computer on which it runs."""

ONE_MACHINE = "preflight runs Ansible separately for each machine"

CONTROLLER_PLAY = (
    f"a play for localhost would not run, because {ONE_MACHINE}: move the play to a playbook of "
    "its own and run that with ansible-playbook, or move its tasks to a play for the machines and "
    "give them `delegate_to: localhost`"
)
SYNCHRONIZE = (
    "synchronize needs an SSH connection of its own: copy the folder in a preflight task, as in "
    "`sync: {src: site, dest: /srv/site}`, or use ansible.builtin.copy"
)
PROMPT = (
    "nobody can answer a prompt, and Ansible would continue without an answer: remove the prompt, "
    "or give pause `seconds`; to approve changes first, see 'preflight help review'"
)
ASYNC = (
    "a task with async keeps running on the machine after a cancel: remove async and poll, unless "
    "the task must outlive the connection"
)
NOT_POSIX = (
    "the plugin ansible only supports POSIX machines: use preflight's own modules for Windows PCs "
    "and for devices"
)
ADD_HOST = (
    f"no play would run on a machine from add_host, because {ONE_MACHINE}: add the machine to "
    "the inventory instead"
)
OTHER_ADDRESS = (
    "the task sets ansible_host, but preflight's connection always leads to the inventory's "
    "machine: add the other machine to the inventory, and move the task to a play for it"
)
NO_PYTHON = (
    "the machine has no Python, which Ansible's modules need: install it in an earlier task, as in "
    "`system_package: {packages: [python3]}`"
)
SUDO_PASSWORD = (
    "sudo needs a password: add `become: true` to preflight's task, or set "
    "ansible_become_password for Ansible"
)
VAULT_PASSWORD = (
    "Ansible has no Vault password, and nobody can type one: add `vault_password: secret:NAME` to "
    "the task's params, or set vault_password_file in ansible.cfg"
)


def variable_prompt(variable: str) -> str:
    """Return the message for a variable in ``vars_prompt`` that the task does not pass."""
    return f"nobody can answer the prompt for {variable}: set {variable} in the task's `vars`"


def other_connection(name: str) -> str:
    """Return the message for a connection plugin that would bypass preflight."""
    return (
        f"the connection {name} would bypass preflight's login: remove `connection` and "
        "`ansible_connection`, or set them to ssh"
    )


def group_named_like_target(target: str) -> str:
    """Return the message for a group that Ansible cannot tell from the target."""
    return f"Ansible takes {target} for the group with that name: rename the group or the machine"


def delegation(host: str) -> str:
    """Return the message for a task that is delegated to another machine."""
    return (
        f"delegate_to {host} cannot reach that machine, because {ONE_MACHINE}: move the task to a "
        f"play or a preflight playbook for {host}; only `delegate_to: localhost` works"
    )


def remote_user(user: str, login: str) -> str:
    """Return the message for a ``remote_user`` other than the login of the machine."""
    return (
        f"remote_user is {user}, but preflight logs in as {login}: make {user} the login in the "
        f"inventory, with `ansible_user` or `username`, or replace remote_user with `become: true` "
        f"and `become_user: {user}`"
    )


def port(number: object) -> str:
    """Return the message for a ``port`` or ``remote_port`` that the inventory does not have."""
    return (
        f"Ansible would connect to port {number}, but preflight takes the port from the inventory: "
        f"set `ansible_port` or `port` to {number} there"
    )


def ssh_option_lost(option: str) -> str:
    """Return the message for an option in the ``ssh_args`` of ``ansible.cfg``."""
    fix = "set it in the inventory or in ~/.ssh/config"
    if option.lower() in ("-a", "forwardagent"):
        fix = "your SSH agent is not forwarded, so give the machine a key of its own"
    return f"{option} in Ansible's settings has no effect on preflight's connection: {fix}"


def facts_of_other_host(fact: str) -> str:
    """Return the message for a template that reads a fact of another machine from ``hostvars``."""
    return (
        f"the fact {fact} of another machine is unknown, because {ONE_MACHINE}: set the value in "
        "the inventory and read that variable, such as `hostvars[NAME].ansible_host`"
    )


def literal_secret(variable: str, reference: str) -> str:
    """Return the message for a variable whose value in Ansible's files is ``secret:NAME``."""
    return (
        f"Ansible would use the text {reference} as the value of {variable}, instead of the "
        f"secret: {_pass_it(variable)}"
    )


def variable_not_passed(variable: str) -> str:
    """Return the message for a variable that preflight sets, and that Ansible does not get."""
    advice = _pass_it(variable, " | default(none)")  # a variable from -e is not set in every run
    return f"Ansible would not get the value of {variable} from preflight: {advice}"


def variable_of_other_host(name: str, host: str) -> str:
    """Return the message for a variable in ``hostvars`` that only preflight knows."""
    return (
        f"Ansible does not get the value of {name} that preflight has for {host}: read it from a "
        f"variable that you pass, as in `vars: {{other: \"{{{{ hostvars['{host}'].{name} }}}}\"}}`"
    )


def secret_of_other_host(name: str, host: str, reference: str) -> str:
    """Return the message for a variable in ``hostvars`` whose value is ``secret:NAME``."""
    return (
        f"Ansible would use the text {reference} as the value of {name} for {host}, instead of the "
        f"secret: read it from a variable that you pass, as in `vars: {{other: '{reference}'}}`"
    )


def missing_role(name: str) -> str:
    """Return the message for a role that is in none of Ansible's folders."""
    return (
        f"there is no role {name} in roles/ next to the playbook, or in Ansible's roles_path: "
        "check the name, or install the role with ansible-galaxy"
    )


def _pass_it(variable: str, filters: str = "") -> str:
    return f"add `vars: {{{variable}: '{{{{ {variable}{filters} }}}}'}}` to the task's params"
