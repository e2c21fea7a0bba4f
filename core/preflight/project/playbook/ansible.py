"""Our equivalents of Ansible's modules and keywords, for error messages. See docs/ansible.md."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from preflight.project.nested import KeyPath, as_dict, as_list
from preflight.project.playbook.model import Builtins


def by_name(hints: Mapping[str, str]) -> dict[str, str]:
    """Give each name its own entry, where a key lists several names separated by spaces."""
    return {name: hint for names, hint in hints.items() for name in names.split()}


MODULE_HINTS = by_name(
    {
        "acl": "use 'access' of 'file' or 'directory' on Windows",
        "apt dnf yum": "use 'system_package'",
        "assert fail": "use 'shell' with 'read_only' and 'failed_when'",
        "auto_logon": "write 'uses: preflight/autologin'",
        "block": "blocks are not supported: move the tasks to an action and call it with 'uses'",
        "blockinfile": "use 'file_line' with 'block'",
        "chocolatey": "use 'chocolatey_package'",
        "command raw script": "use 'shell' with 'cmd' and 'args'",
        "copy": "use 'file' with 'src' or 'content', or 'sync' for a folder",
        "cron": "write a file below /etc/cron.d with 'file'",
        "debug": "to print a message, use 'shell' with cmd: echo",
        "file": "use 'file', 'directory' or 'symlink'",
        "firewalld ufw": "use 'firewall_rule'",
        "get_url": "use 'download'",
        "git": "write 'uses: preflight/git-sync', or preflight/linux-git-sync on Linux",
        "import_playbook import_tasks include include_tasks": "use the playbook's 'import' list",
        "import_role include_role": "call an action with 'uses'",
        "lineinfile win_hosts": "use 'file_line'",
        "optional_feature": "use 'windows_feature'",
        "package": "use 'system_package' on Linux, or 'package' for a Windows installer",
        "regedit": "use 'registry'",
        "replace": "use 'file_line' with 'regex' and 'replace'",
        "robocopy synchronize": "use 'sync'",
        "set_fact": "define it in the playbook's 'vars', which may use registered results",
        "slurp stat": "use 'shell' or 'powershell' with 'read_only' and 'register'",
        "systemd systemd_service": "use 'service'",
        "template": "use 'file' with 'content_template'",
        "unarchive unzip": "use 'archive'",
        "wait_for": "use 'wait'",
        "win_shell": "use 'powershell'",
    }
)
KEYWORD_HINTS = by_name(
    {
        "always rescue": "'ignore_errors: true' continues after a failure",
        "any_errors_fatal": "run with --fail-fast",
        "async poll": "'background: true' starts the next tasks while this one runs",
        "become_flags become_method become_user": "'become' takes a map with 'user' and 'method'",
        "check_mode": "'read_only: true' runs a command in dry runs too",
        "delay": "'retries' backs off automatically",
        "delegate_to local_action run_once": (
            "tasks run on every selected target: choose them with -t"
        ),
        "gather_facts": "facts are gathered automatically, such as facts.os.family",
        "handlers notify": "use 'on_change' to run a task after others have changed",
        "hosts": "write 'targets' above 'tasks'; preflight.yml lists the groups and hosts",
        "loop_control": "'loop_var' names the item, and 'index' is its position",
        "no_log": "store the value as a secret, which is masked in all output",
        "post_tasks pre_tasks": "list them in order under 'tasks'",
        "roles": "call an action with 'uses' in a task",
        "serial": "use 'throttle' on a task, or --concurrency for the run",
        "until": "use 'retries' to repeat a failed task, or 'wait' to wait for a port or a file",
        "vars_files": "'import' a playbook that has only 'vars'",
        "with_dict": "use 'for_each' with the 'items' filter",
    }
)
_COLLECTIONS = ("ansible.", "community.", "chocolatey.")
_TASK_LISTS = ("tasks", "pre_tasks", "post_tasks", "handlers", "block")


def equivalents(builtins: Builtins) -> dict[str, dict[str, str]]:
    """Map each Ansible module to the built-ins that replace it, with examples of their params."""
    choices: dict[str, dict[str, str]] = {}
    for module, builtin in builtins.items():
        for name, params in by_name(builtin.ansible).items():
            choices.setdefault(name, {})[module] = params
    return choices


def module_hint(key: str, builtins: Builtins) -> str:
    """Return what to use instead of an Ansible module, or "" if ``key`` is not one."""
    is_qualified = key.startswith(_COLLECTIONS)
    name = key.rpartition(".")[2] if is_qualified else key
    portable = name.removeprefix("win_")
    declared = equivalents(builtins)
    for candidate in (name, portable):
        if choices := declared.get(candidate):
            uses = (f"{module!r}, as in {params}" for module, params in choices.items())
            return f"use {'; or '.join(uses)}"
        if hint := MODULE_HINTS.get(candidate):
            return hint
    if portable in builtins:
        return f"use {portable!r}"
    if is_qualified or portable != name:
        return "this Ansible module has no equivalent: use 'shell', 'powershell' or a plugin"
    return ""


def foreign_keys(
    entries: object, builtins: Builtins, path: KeyPath = ()
) -> Iterator[tuple[KeyPath, str]]:
    """Yield the path of each Ansible name in a list of plays or tasks, and a message for it."""
    for index, entry in enumerate(as_list(entries)):
        for key, value in as_dict(entry).items():
            hint = KEYWORD_HINTS.get(key) or module_hint(key, builtins)
            if hint and key not in builtins:
                yield (*path, index, key), f"{key!r} is from Ansible: {hint}"
            if key in _TASK_LISTS:
                yield from foreign_keys(value, builtins, (*path, index, key))
