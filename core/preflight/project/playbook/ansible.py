"""Our equivalents of Ansible's modules and keywords, for error messages.

Text between backticks in a hint is valid as it stands, which the tests check. A hint for a task
must be true in a playbook and in an action, and safe whatever the task's params are. Advice that
holds only for some params names them, or comes from :func:`params_note`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from preflight.advice import Advice
from preflight.errors import Problem
from preflight.parsing.nested import KeyPath, as_dict, as_list
from preflight.parsing.source import Source
from preflight.project.playbook.ansible_windows import MISSING_FILE, SHARE_LOGIN, WINDOWS_HINTS
from preflight.project.playbook.model import Builtins


def by_name(hints: Mapping[str, str]) -> dict[str, str]:
    """Give each name its own entry, where a key lists several names separated by spaces."""
    return {name: hint for names, hint in hints.items() for name in names.split()}


_RUN_ROLE = (
    "to run a role unchanged, write the task `{module: ansible, params: {roles: [NAME]}}`; or "
    "make the role an action and call it with 'uses'"
)
_MOVE_TASKS = (
    "move the tasks to an action and call it with 'uses'; in a role, that is "
    "roles/NAME/PART/action.yml and 'uses: NAME/PART'"
)
_VARS_PLACES = "the playbook's 'vars' or the role's vars/main.yml"
_MOVE_VARS = (
    f"move the variables to {_VARS_PLACES}; if the file depends on the machine, see "
    "'preflight help variables per system'"
)
_OTHER_GROUPS = (
    "with these params, Ansible removes the account from its other groups; here that needs "
    "'only_groups: true'"
)
# The built-in modules declare the Ansible modules that they replace. These are the others, and
# the uses that a built-in does not cover.
MODULE_HINTS = by_name(
    {
        "apt dnf package yum": (
            "it leaves out recommended packages, which Ansible usually installs: see "
            "'preflight help recommended packages'"
        ),
        "apt_key": (
            "to add a key, write `file: {src: player.asc, dest: /etc/apt/trusted.gpg.d/player.asc, "
            "mode: '0644'}`, with .gpg for a binary key; if the repository's line has "
            "[signed-by=PATH], make that path the dest; for a key at a URL, use 'download' with "
            "the same dest"
        ),
        "apt_repository": (
            "to add one, write "
            "`file: {src: player.list, dest: /etc/apt/sources.list.d/player.list}`, with "
            "the deb line in player.list; if its key is not in /etc/apt/trusted.gpg.d, the line "
            "needs [signed-by=PATH] after deb"
        ),
        "block": f"blocks are not supported: {_MOVE_TASKS}",
        "blockinfile": f"if the task has its own marker, keep that one; {MISSING_FILE}",
        "fetch": "run the command 'preflight fetch'",
        "git": (
            "write `{uses: preflight/linux-git-sync, with: {repo: URL, dest: /srv/site}}`, "
            "or preflight/git-sync on Windows; it discards local changes, as force: true does, "
            "unless you add 'reset: false'"
        ),
        "import_playbook": (
            "to run an Ansible playbook unchanged, write `{module: ansible, params: {playbook: "
            "base.yml}}`; list a converted playbook under 'import' to run it first"
        ),
        "import_role include_role": _RUN_ROLE,
        "import_tasks include include_tasks": (
            "to run the file unchanged, write `{module: ansible, params: {tasks: setup.yml}}`; or "
            f"paste the file's tasks here, or {_MOVE_TASKS}"
        ),
        "include_vars": _MOVE_VARS,
        "ini_file": "add 'format: ini' unless the file's name ends in .ini",
        "lineinfile": MISSING_FILE,
        "local_action": (
            "a task always runs on its target: use another playbook; a wait_for after a restart "
            "is not needed, since the module 'reboot' waits itself"
        ),
        "locale_gen": "copy the recipe that 'preflight help locale' shows",
        "meta": (
            "for end_host or end_play, give the remaining tasks a 'when'; flush_handlers is not "
            "needed, since a task with 'on_change' runs at its position in the list"
        ),
        "mount": "copy the recipe that 'preflight help mount' shows",
        "nmcli": (
            "for a fixed address, write `{uses: preflight/linux-network, with: {interface: eth0, "
            "address: 192.0.2.51/24, gateway: 192.0.2.1, dns: [192.0.2.1]}}`"
        ),
        "pause": (
            "to wait for a time, write `shell: {cmd: sleep, args: [5]}`, or use 'wait' for a port "
            "or a file; a task cannot prompt"
        ),
        "ping": "remove it: 'preflight doctor' tests the connection",
        "script": "a script file must be on the target: copy it there with 'file' first",
        "set_fact": f"define it in {_VARS_PLACES}, where it may use registered results",
        "setup": "remove it: facts are gathered automatically, such as facts.os.family",
        "slurp": (
            "write `{shell: {cmd: cat, args: [/etc/motd]}, read_only: true, register: motd}`, or "
            r"on Windows `{shell: {script: 'Get-Content -Encoding UTF8 C:\Exhibit\player.ini'}, "
            "read_only: true, register: ini}`; stdout is the text, and needs no b64decode"
        ),
        "sysctl": "copy the recipe that 'preflight help sysctl' shows",
        "ufw": (
            "that is only for rules that allow or block: for state: enabled, write "
            "`shell: {cmd: ufw, args: [--force, enable]}`; the args are [reload] for "
            "state: reloaded, [default, deny, incoming] for policy: deny, and [limit, 22/tcp] for "
            "rule: limit"
        ),
        "wait_for_connection": f"remove it: 'reboot' waits itself{Advice.WAIT_FOR_TARGETS}",
    }
)
PREFLIGHT_2_HINTS = {
    "scoop_package": "this module of Preflight 2.0 is not supported: use 'winget_package' or "
    "'chocolatey_package', or run scoop.cmd with 'powershell'"
}
_RESET_CONNECTION = (
    "remove it: tasks with 'become' get new groups and /etc/environment by themselves; for other "
    "tasks, or after a script, see 'preflight help reset_connection'"
)
_NO_EQUIVALENT = "this Ansible module has no equivalent"
# Modules that we do not have, and that the plugin ``ansible`` can run on their own.
_WITHOUT_EQUIVALENT = frozenset(
    {"alternatives", "debconf", "find", "known_hosts", "modprobe", "pip", "snap", "uri"}
    | {"acl", "apt_key", "apt_repository", "git", "locale_gen", "mount", "nmcli", "sysctl"}
)
KEYWORD_HINTS = by_name(
    {
        "rescue": "write `ignore_errors: true` to continue after a failure",
        "any_errors_fatal": "run with --fail-fast",
        "args": "put these params into the module's own map",
        "async poll": (
            "to restart the machine, use the module 'reboot' with 'condition: always'; to start "
            "the next tasks while this one runs, write `background: true`; to limit its time, "
            "`timeout: 10m`; a program that must outlive the run needs 'service', or on Windows "
            "'scheduled_task'"
        ),
        "become_flags": f"for a share's own account, write `{SHARE_LOGIN}`; otherwise remove it",
        "become_method": "remove it: 'become' uses sudo, or runas on Windows",
        "become_user": (
            "for root, write 'become: true'; for another account, `become: {user: kiosk}`, on "
            "Windows with that account's 'password'; but a 'service' task needs root, so it keeps "
            "'become: true' and takes the param 'user'"
        ),
        "check_mode": "for check_mode: false on a command that only reads, write `read_only: true`",
        "delay": "remove it: the pause between 'retries' grows automatically",
        "delegate_to": (
            "a task always runs on its target: to copy within the target, write 'remote_src' "
            "instead of 'src'; for work on another machine, use another playbook"
        ),
        "gather_facts": "remove it: facts are gathered automatically, such as facts.os.family",
        "handlers notify listen": (
            "list the handler as a later task, whose 'on_change' names the tasks that trigger it"
        ),
        "hosts": "write 'targets' above 'tasks'; preflight.yml lists the groups and hosts",
        "loop with_list": "write `for_each: [a, b]`",
        "loop_control": (
            "write `loop_var: video` next to 'for_each'; 'index' is the item's position"
        ),
        "no_log": "store the value as a secret, which is masked in all output",
        "post_tasks pre_tasks": "list them in order under 'tasks'",
        "remote_user": "set 'username' in the inventory",
        "roles": _RUN_ROLE,
        "run_once": (
            "write `when: inventory_hostname == groups['NAME'][0]`; unlike with run_once, the task "
            "runs nowhere if that host is offline or not selected, and the other hosts neither "
            "wait for the task nor get its result"
        ),
        "serial": "write `throttle: 1` on a task, or set 'rollout' in the playbook",
        "until": "write `{retries: 3, failed_when: result.rc != 0}`, with the opposite condition",
        "vars_files": _MOVE_VARS,
        "with_first_found": (
            "a loop is `for_each: [a, b]`, but it cannot search for a file: choose the file with "
            "'when', or for variables see 'preflight help variables per system'"
        ),
        "with_items": (
            "write `for_each: [a, b]`, or for a list in a variable `for_each: '{{ folders }}'`, "
            "without a dash or brackets; lists are not flattened, so join several with +"
        ),
        "with_fileglob": "list the files in `for_each: [a, b]`, or copy their folder with 'sync'",
        "with_dict": (
            "write `for_each: '{{ videos | dict2items }}'`; "
            "item.key and item.value stay as they are"
        ),
        "with_subelements": (
            "loop over the outer list if the param takes a list, as 'key' of 'authorized_key' "
            "does; to keep item.0 and item.1 for the 'files' of 'users', write "
            "`{for_each: \"{{ users | product(users | map(attribute='files') | flatten "
            '| unique(case_sensitive=true)) }}", when: item.1 in item.0.files}`'
        ),
    }
)
_OTHER_LOOP = "write `for_each: [a, b]`, or give 'for_each' a template that builds the list"
_COLLECTIONS = ("ansible.", "community.", "chocolatey.")
_WINDOWS_COLLECTIONS = ("ansible.windows.", "community.windows.", "chocolatey.")
_OFF = ("false", "no", "off", "0")
_PLAY_KEYS = ("hosts", "tasks", "roles", "import_playbook", "ansible.builtin.import_playbook")
_TASK_LISTS = ("tasks", "pre_tasks", "post_tasks", "handlers", "block")


def equivalents(builtins: Builtins) -> dict[str, dict[str, str]]:
    """Map each Ansible module to the built-ins that replace it, with examples of their params."""
    choices: dict[str, dict[str, str]] = {}
    for module, builtin in builtins.items():
        for name, params in by_name(builtin.ansible).items():
            choices.setdefault(name, {})[module] = params
    return choices


def keyword_hint(key: str) -> str:
    """Return what to use instead of an Ansible keyword, or "" if ``key`` is not one."""
    return KEYWORD_HINTS.get(key) or (_OTHER_LOOP if key.startswith("with_") else "")


def module_hint(key: str, builtins: Builtins, params: object = None) -> str:
    """Return what to use instead of another program's module, or "" if ``key`` is not one."""
    if key in PREFLIGHT_2_HINTS:
        return PREFLIGHT_2_HINTS[key]
    is_qualified = key.startswith(_COLLECTIONS)
    name = key.rpartition(".")[2] if is_qualified else key
    if (name, params) == ("meta", "reset_connection"):
        return _RESET_CONNECTION
    portable = name.removeprefix("win_")
    declared = equivalents(builtins)
    if name in _WITHOUT_EQUIVALENT:
        conversion = f"; without Ansible, {MODULE_HINTS[name]}" if name in MODULE_HINTS else ""
        return f"{_NO_EQUIVALENT}: {module_offer(key, params)}{conversion}"
    for candidate in (name, portable):
        hints: list[str] = []
        if choices := declared.get(candidate):
            uses = (f"{module!r}, as in {params}" for module, params in choices.items())
            hints.append(f"use {'; or '.join(uses)}")
        if hint := MODULE_HINTS.get(candidate) or WINDOWS_HINTS.get(candidate):
            hints.append(hint)
        if note := params_note(portable, params):
            hints.append(note)
        if hints:
            return "; ".join(hints)
    if portable != name or key.startswith(_WINDOWS_COLLECTIONS):  # the plugin refuses Windows
        return f"{_NO_EQUIVALENT}: use 'shell', 'powershell' or a plugin"
    return f"{_NO_EQUIVALENT}: {module_offer(key, params)}" if is_qualified else ""


def needs_ansible(module: str) -> bool:
    """Return whether a name is certainly that of an Ansible module that the plugin can run."""
    is_qualified = module.startswith(_COLLECTIONS) and not module.startswith(_WINDOWS_COLLECTIONS)
    return is_qualified or module in _WITHOUT_EQUIVALENT


def module_offer(name: str, params: object) -> str:
    """Return the advice to run a module with Ansible itself."""
    from preflight.project.playbook.ansible_offers import offer_module  # only for errors

    return offer_module(name, params)


def params_note(module: str, params: object) -> str:
    """Return what these params, a map or ``key=value`` text, would do differently here, or ""."""
    if module != "user":
        return ""
    given = dict(re.findall(r"(\w+)=(\S*)", params)) if isinstance(params, str) else as_dict(params)
    replaces_groups = (
        given.get("groups") is not None
        and is_off(given.get("append", False))
        and given.get("groups_action", "replace") == "replace"
    )
    return _OTHER_GROUPS if replaces_groups and "only_groups" not in given else ""


def is_off(value: object) -> bool:
    """Return whether a value is written as one of Ansible's words for false."""
    return str(value).lower() in _OFF


def list_problems(source: Source, builtins: Builtins) -> list[Problem]:
    """Return the errors of a playbook that is a list, as Ansible's playbooks and task files are."""
    from preflight.project.playbook.ansible_offers import offer_file  # only for errors

    entries = source.data
    has_plays = any(key in as_dict(entry) for entry in as_list(entries) for key in _PLAY_KEYS)
    hints = [source.problem(hint, at, key=True) for at, hint in _foreign_keys(entries, builtins)]
    rule = "a playbook must be a map, got a list: indent the list under 'tasks:'"
    if has_plays:
        rule = (
            "a playbook must be a map, got a list of plays: write one play per file, "
            "without the dash before it"
        )
    if not hints:
        return [source.problem(rule)]
    offer = offer_file(Path(source.file), entries, has_plays=has_plays)
    conversion = f"to convert it instead, see 'preflight help ansible'; {rule}"
    return [source.problem(offer), source.problem(conversion), *hints]


def _foreign_keys(
    entries: object, builtins: Builtins, path: KeyPath = ()
) -> Iterator[tuple[KeyPath, str]]:
    """Yield the path of each Ansible name in a list of plays or tasks, and a message for it."""
    for index, entry in enumerate(as_list(entries)):
        for key, value in as_dict(entry).items():
            hint = keyword_hint(key) or module_hint(key, builtins, value)
            if hint and key not in builtins:
                yield (*path, index, key), f"{key!r} is from Ansible: {hint}"
            if key in _TASK_LISTS:
                yield from _foreign_keys(value, builtins, (*path, index, key))
