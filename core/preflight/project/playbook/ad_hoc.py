"""Build the playbook for a one-off command, from ``exec`` or the console."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Callable, Sequence, Set
from typing import cast

from preflight.events.masking import truncate
from preflight.events.masking.names import is_sensitive_name
from preflight.parsing.nested import as_dict, as_list, texts_in
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.task_keys import (
    POWERSHELL_COMMAND_ID,
    SH_COMMAND_ID,
    USER_GUARD_NAME,
)
from preflight.system.patterns import lazy_pattern
from preflight.templating.tags import as_literal, from_literal, is_template

PASSWORD_VARIABLE = "become_password"
"""The variable, of a host or from ``--secret-var``, with the password for sudo."""

BECOME = {"enabled": True, "password": f"{{{{ vars.{PASSWORD_VARIABLE} | default('') }}}}"}

NOT_KEPT = b"# This command contained a secret, and was not kept.\n"
"""What replaces the playbook of such a command, once its run has loaded it."""

PLUGIN_RUN = "plugin run"
"""How the name of that command's playbook begins."""

NO_INPUT_ON_WINDOWS = "--stdin is not for Windows: send the data with a file task"

NO_USER_ON_WINDOWS = "--become-user is not for Windows: use a task with become: {user, password}"

_IS_WINDOWS = "facts.os.family == 'windows'"
_KEEP_GOING = "set +e; "  # the script of a task would stop at its first failure
_MAX_NAME_CHARS = 60
_BARE_WORD = lazy_pattern(r"-[A-Za-z]\w*|[\w/\\.][\w/\\.:-]*")  # a bare -a.b would be split
_SINGLE_QUOTE = lazy_pattern("['\u2018-\u201b]")  # PowerShell also accepts typographic quotes


def become_as(user: str) -> dict[str, object]:
    """Return a task's ``become`` for ``--become-user``."""
    return {**BECOME, "user": as_literal(user)}


def become_unless_windows() -> dict[str, object]:
    """Return a task's ``become`` for ``--become``, which has no effect on Windows."""
    return {**BECOME, "enabled": f"{{{{ not ({_IS_WINDOWS}) }}}}"}


def user_guard() -> dict[str, object]:
    """Return a task that refuses ``--become-user`` on a target that turns out to be Windows."""
    refusal = {"that": False, "fail_msg": NO_USER_ON_WINDOWS}
    return {"name": USER_GUARD_NAME, "when": _IS_WINDOWS, "assert": refusal}


def implies_windows(transport: str) -> bool | None:
    """Return whether a transport leads to Windows, or ``None`` if it can lead to any system."""
    return {"winrm": True, "local": sys.platform == "win32"}.get(transport)


def ad_hoc_playbook(
    command: Sequence[str],
    is_windows: Set[bool | None],
    *,
    become: bool = False,
    user: str = "",
    has_input: bool = False,
    renders: bool = False,
    read_only: bool = False,
) -> str:
    """Return a playbook that runs ``command`` in each target's shell.

    One string is a script; several are a program and its literal arguments. ``is_windows`` holds
    the value for each target, with ``None`` where it is unknown. ``become`` means root, so it
    does not apply to Windows, where a remote administrator is elevated already. ``user`` is
    another account to become, which fails there, as does a command that ``has_input``. If it
    ``renders``, the command is a template, in which each of several words stays one argument.
    ``read_only`` is the operator's word that the command changes nothing.
    """
    import yaml  # deferred: the console rarely needs it

    sh = sh_script(command)
    name = _name(sh)
    if renders:
        script, powershell = _KEEP_GOING + _sh_template(command), _powershell_template(command)
    else:
        script, powershell = as_literal(_KEEP_GOING + sh), as_literal(_powershell_script(command))
    shell = {"script": script}  # unlike an argument of sh -c, it is in no process list
    posix: dict[str, object] = {"name": name, "id": SH_COMMAND_ID, "shell": shell}
    if become:
        posix["become"] = BECOME
    windows: dict[str, object] = {
        "name": name,
        "id": POWERSHELL_COMMAND_ID,
        "powershell": {"script": powershell},
    }
    if user:
        posix["become"] = become_as(user)
    if read_only:
        posix["read_only"] = True
    if user or has_input:
        del windows["powershell"]
        refusal = NO_USER_ON_WINDOWS if user else NO_INPUT_ON_WINDOWS
        windows["assert"] = {"that": False, "fail_msg": refusal}
    elif read_only:
        windows["read_only"] = True
    tasks: list[object] = [windows if is_windows == {True} else posix]
    if is_windows not in ({True}, {False}):
        tasks = [{**posix, "when": f"not ({_IS_WINDOWS})"}, {**windows, "when": _IS_WINDOWS}]
    dump = cast("Callable[..., str]", yaml.safe_dump)
    return dump({"name": f"! {name}", "tasks": tasks}, sort_keys=False)


def sh_script(command: Sequence[str]) -> str:
    """Return a command as a script for ``sh``."""
    return command[0] if len(command) == 1 else shlex.join(command)


def script_of(playbook: bytes) -> str:
    """Return the script in a one-off command's playbook, or "" if it has no literal one."""
    import yaml  # deferred: the console rarely needs it

    try:
        task = yaml.safe_load(playbook)["tasks"][0]
        params = task["shell" if "shell" in task else "powershell"]
        script = params["args"][1] if "args" in params else params["script"]  # args: up to 0.18
    except (yaml.YAMLError, LookupError, TypeError):
        return ""
    literal = from_literal(str(script))
    return literal.removeprefix(_KEEP_GOING) if as_literal(literal) == script else ""


def has_secret(playbook: Playbook, mask: Callable[[str], str]) -> bool:
    """Return whether what the user typed for a one-off command has anything to mask."""
    values = [playbook.plugins, *(task.params for task in playbook.tasks)]
    typed = [*map(from_literal, texts_in(values)), str(values)]  # the last one has the numbers
    return any(mask(text) != text for text in typed) or _has_password(values)


def _has_password(value: object, name: str = "") -> bool:
    """Return whether a key such as ``password`` has a value of its own, and no reference."""
    if entries := as_dict(value):
        return any(_has_password(each, str(key)) for key, each in entries.items())
    if items := as_list(value):
        return any(_has_password(each, name) for each in items)
    if not value or value is True or not is_sensitive_name(name):
        return False
    text = str(value)
    return not (text.startswith("secret:") or is_template(text))


def _name(command: str) -> str:
    """Shorten a command. It ends before a template, since masking would miss an escaped secret."""
    from preflight.project.playbook.program_names import SCRIPT_MARK, is_script  # rarely needed

    text = command.strip().replace("\n", " ")
    limit = start.end() if (start := re.search(r"\{(?=[{%])", text)) else _MAX_NAME_CHARS
    name = truncate(text, min(limit, _MAX_NAME_CHARS))
    return name + SCRIPT_MARK if is_script(command) and not is_script(name) else name


def _powershell_script(command: Sequence[str]) -> str:
    return command[0] if len(command) == 1 else "& " + " ".join(map(_powershell_word, command))


def _powershell_word(word: str) -> str:
    """Quote only where needed, since a cmdlet does not recognize a quoted parameter name."""
    if _BARE_WORD.fullmatch(word):
        return word
    return "'" + _SINGLE_QUOTE.sub(r"\g<0>\g<0>", word) + "'"


def _sh_template(command: Sequence[str]) -> str:
    return command[0] if len(command) == 1 else _quoted_words(command, "sh", shlex.quote)


def _powershell_template(command: Sequence[str]) -> str:
    if len(command) == 1:
        return command[0]
    return "& " + _quoted_words(command, "powershell", _powershell_word)


def _quoted_words(words: Sequence[str], shell: str, quote: Callable[[str], str]) -> str:
    """Return a template that quotes each word after rendering it."""
    start, end = f"{{% filter quote('{shell}') %}}", "{% endfilter %}"
    return " ".join(start + word + end if is_template(word) else quote(word) for word in words)
