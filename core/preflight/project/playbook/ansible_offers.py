"""Offer the task that runs Ansible's content unchanged, with the plugin ``ansible``.

Text between backticks can be pasted as it stands, which the tests do.
"""

from __future__ import annotations

import json
import re
import shlex
import sys
from pathlib import Path

import yaml

from preflight.parsing.nested import as_dict, as_list

_MAX_ARGS_CHARS = 200
_CREDENTIAL = re.compile(r"pass|secret|token|authoriz|://[^/\s]*@", re.IGNORECASE)


def offer_file(file: Path, entries: object, *, has_plays: bool) -> str:
    """Offer a playbook that runs an Ansible playbook or task file."""
    params: dict[str, object] = {"playbook" if has_plays else "tasks": file.name}
    kind, place = "playbook" if has_plays else "task file", "next to it"
    parts = file.absolute().parts
    if not has_plays and parts[-4:-3] == ("roles",) and (parts[-2], file.stem) == ("tasks", "main"):
        params = {"roles": [parts[-3]]}
        kind, place = "role", "next to the folder roles"
    # With a playbook, our `become` only supplies sudo. With tasks, it would change their account.
    become = has_plays and any(as_dict(play).get("become") for play in as_list(entries))
    return (
        f"this looks like an Ansible {kind}: to run it unchanged, create a playbook {place} that "
        f"contains `tasks: [{_task(params, become=become)}]`"
    )


def offer_module(name: str, arguments: object) -> str:
    """Offer a task that runs one Ansible module, with its arguments if they fit into a message."""
    args = _as_map(arguments)
    text = json.dumps(args, default=str)
    if args is None or len(text) > _MAX_ARGS_CHARS or _CREDENTIAL.search(text):
        task = _task({"module": name, "args": {}})
        return f"to run it with Ansible, write `{task}`, and move its params into 'args'"
    params = {"module": name, "args": json.loads(text)} if args else {"module": name}
    return f"to run it with Ansible, write `{_task(params)}`"


def _as_map(arguments: object) -> dict[str, object] | None:
    """Return a module's arguments as a map, or ``None`` if only Ansible can split them."""
    if not isinstance(arguments, str):
        return as_dict(arguments)
    if "{" in arguments or "\\" in arguments:
        return None
    try:
        pairs = [word.partition("=") for word in shlex.split(arguments)]
    except ValueError:
        return None
    return {key: value for key, _, value in pairs} if all(sign for _, sign, _ in pairs) else None


def _task(params: object, *, become: bool = False) -> str:
    task = {"module": "ansible", "params": params} | ({"become": True} if become else {})
    text = yaml.safe_dump(task, default_flow_style=True, sort_keys=False, width=sys.maxsize).strip()
    return json.dumps(task) if "\n" in text else text
