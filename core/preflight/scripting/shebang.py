"""Read the ``#!`` line of a task's script, and run the script in the program that it names."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from typing import NamedTuple

NO_PROGRAM = "preflight: no such interpreter"
"""The last line on stderr if the program of the ``#!`` line is missing."""

_LEADING_SPACE = "\ufeff \t\r\n"
_LINE = re.compile(r"#![ \t]*([\w/.].*)")  # "#!!!" is only a comment
_SHELL = re.compile(r"(a|ba|da|k|mk|z)?sh[\d.-]*")
_SHORT_OPTION = re.compile(r"[-+]\w*|--")
_WRAPPERS = ("env", "busybox")
_ENV_OPTIONS_WITH_VALUE = ("-u", "--unset", "-C", "--chdir")

# The script arrives on stdin, so it stays out of process listings. The program reads it from a
# private folder, which works where that folder is mounted noexec. The program runs in the
# background because only `wait` lets the trap remove the script as soon as a cancel arrives.
_RUN = """\
pf_folder=$(mktemp -d) || exit 1
trap 'rm -rf "$pf_folder"' EXIT
trap 'exit 143' TERM HUP INT
cat >"$pf_folder/script" || exit 1
if [ "$(wc -c <"$pf_folder/script")" -ne {size} ]; then
  echo 'the script was truncated in transit and was not run' >&2
  exit 1
fi
{command} "$pf_folder/script" {args} </dev/null &
wait $!
"""


class Shebang(NamedTuple):
    """A ``#!`` line, such as ``/usr/bin/env`` (the ``wrapper``), ``python3`` and ``-u``."""

    wrapper: list[str]
    program: str
    options: list[str]

    @property
    def name(self) -> str:
        """The program without its folder."""
        return _base_name(self.program)

    @property
    def is_shell(self) -> bool:
        """Whether the program understands the syntax of ``sh``."""
        return _SHELL.fullmatch(self.name) is not None

    @property
    def is_plain_sh(self) -> bool:
        """Whether the line asks for what a script without a ``#!`` line gets."""
        is_default = self.program in ("sh", "/bin/sh") and not self.options
        return is_default and list(map(_base_name, self.wrapper)) in ([], ["env"])

    @property
    def is_powershell(self) -> bool:
        """Whether the program is one of the two editions of PowerShell."""
        return self.name.lower().removesuffix(".exe") in ("pwsh", "powershell")

    def command(self) -> list[str]:
        """Return the words before the script's path. A shell gets ``-e``."""
        options = list(self.options)
        if self.is_shell:
            # Bash accepts long options only before short ones, and a later +e must win.
            short = (index for index, word in enumerate(options) if _SHORT_OPTION.fullmatch(word))
            options.insert(next(short, len(options)), "-e")
        return [*self.wrapper, self.program, *options]


def read_shebang(script: str) -> Shebang | None:
    """Return the ``#!`` line with which a script begins, ignoring blank lines before it."""
    line = _LINE.match(script.lstrip(_LEADING_SPACE))
    if line is None:
        return None
    words = line[1].split()
    if _base_name(words[0]) == "env" and words[1:] and words[1].startswith("-S"):
        words = [words[0], *_split_like_env(line[1].partition(words[1][:2])[2])]
    start = _program_index(words)
    return Shebang(words[:start], words[start], words[start + 1 :])


def launch_script(shebang: Shebang, script: str, args: Sequence[str]) -> tuple[str, bytes]:
    """Return the ``sh`` commands that run ``script`` in its program, and their standard input."""
    data = script.lstrip(_LEADING_SPACE).encode()
    command = shebang.command()
    # The options of env may change where it looks, so env must then report a missing program.
    is_on_path = len(shebang.wrapper) == 1 and _base_name(command[0]) == "env"
    needed = shlex.quote(shebang.program if is_on_path else command[0])
    test = f"command -v -- {needed} >/dev/null 2>&1 || {{ echo '{NO_PROGRAM}' >&2; exit 127; }}\n"
    run = _RUN.format(size=len(data), command=shlex.join(command), args=shlex.join(args))
    return test + run, data


def _base_name(path: str) -> str:
    return re.split(r"[/\\]", path)[-1]


def _split_like_env(text: str) -> list[str]:
    """Split the argument of ``env -S`` here, because not every ``env`` has that option."""
    try:
        return shlex.split(text)
    except ValueError:  # an unclosed quotation mark, which the program then reports
        return text.split()


def _program_index(words: Sequence[str]) -> int:
    """Return the position of the program, which may follow a wrapper and that wrapper's options."""
    if _base_name(words[0]) not in _WRAPPERS:
        return 0
    for index, word in enumerate(words[1:], 1):
        is_option = word.startswith("-") or words[index - 1] in _ENV_OPTIONS_WITH_VALUE
        if not is_option and "=" not in word:
            return index
    return 0
