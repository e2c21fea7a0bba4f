"""Put the scripts of a built-in action into its steps, as it loads.

Among the arguments of a ``shell`` step, ``{_inline: steps/NAME.sh}`` stands for that file's text.
So ShellCheck sees a file, while a check needs nothing on the machine, and bundles, reviews and
digests see an ordinary argument. The file's header, up to the first empty line, is left out.

The key is not public. It works in any action only so that a user's copy of a built-in one loads.
"""

from __future__ import annotations

import re
from pathlib import Path

from preflight.errors import ConfigError
from preflight.parsing.nested import as_dict, as_list, as_str
from preflight.parsing.source import Source, read_source, read_text

_SCRIPT = re.compile(r"steps/[\w-]+\.sh")


def read_action_source(file: Path) -> Source:
    """Read an ``action.yml`` with its scripts. Raises :class:`ConfigError`."""
    source = read_source(file)
    for number, task in enumerate(as_list(as_dict(source.data).get("tasks"))):
        params = as_dict(as_dict(task).get("shell"))
        for param in ("args", "unless"):
            arguments = as_list(params.get(param))
            for index, argument in enumerate(arguments):
                name = as_str(as_dict(argument).get("_inline"))
                if not _SCRIPT.fullmatch(name):
                    continue
                if not (file.parent / name).is_file():
                    message = f"{name} is missing: copy the whole folder of the action"
                    path = ("tasks", number, "shell", param, index)
                    raise ConfigError([source.problem(message, path)])
                arguments[index] = _without_header(read_text(file.parent / name))
    return source


def _without_header(script: str) -> str:
    # Git on Windows may have changed the line ends, which YAML would have undone.
    return re.sub(r"\A(#.*\n)+\n", "", script.replace("\r\n", "\n"))
