"""Put the scripts of a built-in action into its steps, as it loads.

Among the arguments of a ``shell`` step, ``{_inline: steps/NAME.sh}`` stands for that file's text.
So ShellCheck sees a file, while a check needs nothing on the machine, and bundles, reviews and
digests see an ordinary argument. The file's header, up to the first empty line, is left out.

As the ``content`` of a ``file`` step, ``{_inline: NAME/*.sh}`` stands for the parts of one script,
joined in the order of their names.

The key is not public. It works in any action only so that a user's copy of a built-in one loads.
"""

from __future__ import annotations

import re
from pathlib import Path

from preflight.errors import ConfigError
from preflight.parsing.nested import KeyPath, as_dict, as_list, as_str
from preflight.parsing.source import Source, read_source, read_text

_SCRIPTS = re.compile(r"[\w-]+/([\w-]+|\*)\.sh")


def read_action_source(file: Path) -> Source:
    """Read an ``action.yml`` with its scripts. Raises :class:`ConfigError`."""
    source = read_source(file)
    for number, task in enumerate(as_list(as_dict(source.data).get("tasks"))):
        for param in ("args", "unless"):
            arguments = as_list(as_dict(as_dict(task).get("shell")).get(param))
            for index, value in enumerate(arguments):
                path = ("tasks", number, "shell", param, index)
                arguments[index] = _inlined(value, source, path)
        params = as_dict(as_dict(task).get("file"))
        if "content" in params:
            path = ("tasks", number, "file", "content")
            params["content"] = _inlined(params["content"], source, path)
    return source


def _inlined(value: object, source: Source, path: KeyPath) -> object:
    """Return the text that ``value`` stands for, or else ``value``."""
    pattern = as_str(as_dict(value).get("_inline"))
    if not _SCRIPTS.fullmatch(pattern):
        return value
    # A hidden file is an editor's or Finder's.
    files = sorted(it for it in Path(source.file).parent.glob(pattern) if it.name[0] != ".")
    if not files:
        message = f"{pattern} is missing: copy the whole folder of the action"
        raise ConfigError([source.problem(message, path)])
    return "\n".join(_without_header(read_text(file)) for file in files)


def _without_header(script: str) -> str:
    # Git on Windows may have changed the line ends, which YAML would have undone.
    return re.sub(r"\A(#.*\n)+\n", "", script.replace("\r\n", "\n"))
