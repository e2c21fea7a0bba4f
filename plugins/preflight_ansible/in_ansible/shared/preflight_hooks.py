"""Wrap the methods of Ansible for which it has no plugin type.

A callback cannot stop a task, and hears of it before ``when`` is evaluated. It also never sees
what Vault decrypts. The hooks only report to the plugin, which makes every decision, and which
kills Ansible instead of replying if a task must not run.
"""

from __future__ import annotations

import fcntl
import gc
import os
from collections.abc import Iterator, Mapping
from typing import Any

import preflight_files
import preflight_plays
import preflight_variables
import yaml
from ansible import constants
from ansible.executor.play_iterator import PlayIterator
from ansible.parsing.vault import VaultLib
from ansible.playbook import Playbook
from ansible.playbook.role.include import RoleInclude
from ansible.plugins.action import ActionBase
from ansible.plugins.loader import connection_loader
from preflight_link import ask

_MAX_MASKED_BYTES = 1 << 20
_NOT_DATA = ("_ansible", "invocation", "warnings", "deprecations")

job: dict[str, Any] = {}
"""What the plugin wants to run."""

running: list[Any] = []
"""The actions that this worker is running, outermost first. The plugin has allowed the first."""


def install() -> None:
    """Fetch the job, and install the hooks. Ansible has not read any of the user's files yet."""
    job.update(ask("start")[0])
    _wrap_playbook_loading()
    _wrap_actions()
    _wrap_vault()
    _wrap_notifications()
    _replace_ssh()
    preflight_files.report_reads()
    _share_built_modules()
    _save_cpu_time()


def _save_cpu_time() -> None:
    """Cut the costs that plain Ansible has once, and we have for every target."""
    constants.DEFAULT_INTERNAL_POLL_INTERVAL = 0.01  # no environment variable sets it
    gc.freeze()
    gc.set_threshold(50_000)
    # Ansible would import all connection plugins in advance, with the libraries for WinRM.
    load_all = connection_loader.all

    def load_usable(**options: Any) -> Any:
        if options.get("class_only"):
            return [connection_loader.get(name, class_only=True) for name in ("ssh", "local")]
        return load_all(**options)

    connection_loader.all = load_usable


def _replace_ssh() -> None:
    """Load our connection for every name of SSH, such as ``ansible.builtin.ssh``."""
    load = connection_loader.get_with_context

    def load_ours(name: str, *args: Any, **options: Any) -> Any:
        is_ssh = str(name).rpartition(".")[2] in job["ssh_names"]
        return load("ssh" if is_ssh else name, *args, **options)

    connection_loader.get_with_context = load_ours


def _wrap_notifications() -> None:
    """Report a ``notify`` at once. Since 2.15, a callback hears of it only when handlers run."""
    if not hasattr(PlayIterator, "add_notification"):
        return
    add, clear = PlayIterator.add_notification, PlayIterator.clear_notification

    def add_and_report(iterator: Any, host: str, notification: str) -> None:
        ask("handler", key=notification, name=notification)
        add(iterator, host, notification)

    def clear_and_report(iterator: Any, host: str, notification: str) -> None:
        ask("handler", key=notification, name="")
        clear(iterator, host, notification)

    PlayIterator.add_notification = add_and_report
    PlayIterator.clear_notification = clear_and_report


def _wrap_playbook_loading() -> None:
    load = Playbook.load

    def load_job(file_name: str, variable_manager: Any = None, loader: Any = None) -> Any:
        variables = preflight_variables.as_data(job["vars"])
        if job["playbook"]:
            variable_manager.extra_vars.update(variables)
            playbook = load(file_name, variable_manager, loader)
        else:
            # The play counts as a file in the playbook's folder, but it is never written.
            name = "the play that preflight has generated"
            load_file = loader.load_from_file
            loader.load_from_file = lambda path, *args, **options: (
                [_generated_play(variables)] if path == name else load_file(path, *args, **options)
            )
            playbook = load(
                os.path.join(os.path.dirname(file_name), name), variable_manager, loader
            )
            del loader.load_from_file
        preflight_variables.guard(job, variable_manager)
        preflight_plays.report_order(job, playbook, variable_manager, loader)
        return playbook

    Playbook.load = staticmethod(load_job)


def _generated_play(variables: dict[str, Any]) -> dict[str, Any]:
    play = {"hosts": "all"}
    if job["roles"]:
        # Params outrank everything that a role sets, but cannot have the name of a keyword.
        keywords = {*RoleInclude().fattributes, "role", "name", "user"}
        params = {name: value for name, value in variables.items() if name not in keywords}
        return {**play, "roles": [{**params, "role": r, "vars": variables} for r in job["roles"]]}
    if job["tasks"]:
        return {**play, "tasks": [{"import_tasks": job["tasks"], "vars": variables}]}
    arguments = preflight_variables.as_data(job["args"])
    task = {"name": job["module"], job["module"]: arguments, "vars": variables}
    return {**play, "gather_facts": False, "tasks": [task]}


def _wrap_actions() -> None:
    """Report each task and loop item after its ``when`` has passed, and before it acts."""
    initialize = ActionBase.__init__

    def initialize_guarded(action: Any, *args: Any, **options: Any) -> None:
        initialize(action, *args, **options)
        run = action.run

        def run_guarded(tmp: Any = None, task_vars: Any = None) -> Any:
            if running:  # one action uses another, as template uses copy
                return run(tmp, task_vars)
            ask("step", **_describe_step(action, task_vars or {}))
            running.append(action)
            try:
                result = run(tmp, task_vars)
            except Exception as error:  # up to 2.24, an action may raise in order to skip
                _report_end(getattr(error, "result", None))
                raise
            finally:
                running.clear()
            _report_end(result)
            if job["module"] and isinstance(result, Mapping):
                names = [name for name in result if not name.startswith(_NOT_DATA)]
                ask("action_result", result={name: result[name] for name in names})
            return result

        action.run = run_guarded

    ActionBase.__init__ = initialize_guarded


def _report_end(result: object) -> None:
    if isinstance(result, Mapping) and (result.get("skipped") or result.get("msg")):
        ask("step_ended", skipped=bool(result.get("skipped")), message=str(result.get("msg", "")))


def _describe_step(action: Any, task_vars: Mapping[str, Any]) -> dict[str, object]:
    task, connection = action._task, action._connection
    is_ours = getattr(connection, "is_preflight", False)
    # A variable outranks a keyword, but one that preflight has added must not hide the keyword.
    has_our_user = task_vars.get(preflight_variables.HAS_OUR_USER)
    user = task.remote_user if has_our_user else action._play_context.remote_user
    has_port = task_vars.get("ansible_port") or task_vars.get("ansible_ssh_port")
    return {
        "action": task.action,
        "host": task_vars.get("inventory_hostname"),
        "connection": "preflight" if is_ours else connection.transport,
        "delegate_to": task.delegate_to or "",
        "has_other_address": not task.delegate_to and preflight_variables.is_redirected(task_vars),
        "remote_user": user or "",
        "port": 0 if has_port else int(task.port or constants.DEFAULT_REMOTE_PORT or 0),
        "run_once": bool(task.run_once),
        "throttle": task.throttle,
        "any_errors_fatal": task.any_errors_fatal,
        "registers": bool(task.register),
        "is_async": bool(task.async_val),
        "check_mode": bool(task.check_mode),
        "never_changes": [str(it).lower() for it in task.changed_when] in (["false"], ["no"]),
        "arguments": sorted(name for name, value in task.args.items() if value is not None),
        "added_host": task.args.get("name", task.args.get("hostname", task.args.get("host")))
        if task.action.endswith("add_host")
        else "",
        "no_log": bool(task.no_log),
        "timeout": task.timeout or 0,
    }


def _wrap_vault() -> None:
    decrypt = VaultLib.decrypt_and_get_vault_id
    reported: set[bytes] = set()

    def decrypt_and_mask(*args: Any, **options: Any) -> Any:
        result = decrypt(*args, **options)
        plaintext = result[0]
        if plaintext not in reported and len(plaintext) <= _MAX_MASKED_BYTES:
            reported.add(plaintext)
            ask("mask", texts=_private_texts(plaintext))
        return result

    VaultLib.decrypt_and_get_vault_id = decrypt_and_mask


def _private_texts(plaintext: bytes) -> list[str]:
    """Return the text that Vault has decrypted, and its values if it is a file of variables."""
    try:
        text = plaintext.decode()
    except UnicodeDecodeError:
        return []
    try:
        root = yaml.compose(text, Loader=yaml.SafeLoader)
    except yaml.YAMLError:
        root = None
    if isinstance(root, yaml.CollectionNode):
        is_one_line = "\n" not in text.strip()  # a password may look like `key: value`
        return [*_scalars(root, set()), *([text.strip()] if is_one_line else [])]
    return [text.strip()]


def _scalars(node: Any, seen: set[int]) -> Iterator[str]:
    if id(node) in seen:
        return
    seen.add(id(node))
    if isinstance(node, yaml.MappingNode):
        for _, value in node.value:
            yield from _scalars(value, seen)
    elif isinstance(node, yaml.SequenceNode):
        for value in node.value:
            yield from _scalars(value, seen)
    elif not node.tag.endswith((":bool", ":null")):
        yield node.value.strip()


def _share_built_modules() -> None:
    """Build each module once for all targets, since that costs more than running it.

    Ansible keeps a module's zip file, which has no arguments, in its temporary folder. Its own
    lock only covers one ansible-playbook.
    """
    folder = job["module_cache"]
    os.symlink(folder, os.path.join(constants.DEFAULT_LOCAL_TMP, "ansiballz_cache"))
    configure = ActionBase._configure_module

    def configure_locked(action: Any, module_name: str, *args: Any, **options: Any) -> Any:
        short_name = module_name.replace("/", ".").rpartition(".")[2]
        with open(os.path.join(folder, f"{short_name}.preflight-lock"), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return configure(action, module_name, *args, **options)

    ActionBase._configure_module = configure_locked
