"""Read the ``#!`` line of a task's script, and run the script in the program that it names."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Sequence
from typing import NamedTuple

from preflight.scripting.script_file import run_from_file
from preflight.system.patterns import lazy_pattern

NO_PROGRAM = "preflight: no such interpreter"
"""The last line on stderr if the program of the ``#!`` line is missing."""

_LEADING_SPACE = "\ufeff \t\r\n"
_LINE = re.compile(r"#![ \t]*([\w/.].*)")  # "#!!!" is only a comment
_SHELL = re.compile(r"(a|ba|da|k|mk|z)?sh[\d.-]*")
_SHORT_OPTION = re.compile(r"[-+]\w*|--")
_WRAPPERS = ("env", "busybox")
_ENV_OPTIONS_WITH_VALUE = ("-u", "--unset", "-C", "--chdir")
_OWN_PATH_IN_SH = lazy_pattern(r"\$\{?0")
_OWN_PATH = lazy_pattern(
    r"""\$\{?0 | BASH_SOURCE | __file__ | __FILE__ | __filename | import\.meta
    | sys\.argv(?!\[[1-9]) | process\.argv(?!\[[2-9]|\.slice\(2)""",
    re.VERBOSE,
)
_AWK_PROGRAM = lazy_pattern(r"awk(?: +-[Fv] ?\S+)* +'[^']*'")  # in which $0 is a line of input
_ASSIGNMENT = lazy_pattern(r"[A-Za-z_][A-Za-z0-9_]*=")

# $0 must not be "sh", or `exec "$0"` would skip the rest of the script, and succeed.
_WITHOUT_FILE = """export PREFLIGHT_RUN="$pf_source"
exec /bin/sh -ec 'pf_run=$PREFLIGHT_RUN; unset PREFLIGHT_RUN; eval "$pf_run"' \\
  /dev/null/no-space-to-store-the-script"""

# In a word of `env -S`, the name of a variable stands between two NULs, which no script contains.
# A hyphen follows the name if the variable was quoted, and so makes a word even when it is unset.
_VARIABLE_MARK = "\0"
_ENV_SYNTAX = r"\\.|\$\{(?P<name>[A-Za-z_][A-Za-z0-9_]*)\}"
_IN_DOUBLE_QUOTES = lazy_pattern(_ENV_SYNTAX)
_OUTSIDE_QUOTES = lazy_pattern(rf"""'[^']*'|"(?:\\.|[^"\\])*"|{_ENV_SYNTAX}""")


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
    def written_program(self) -> str:
        """The program as the line has it, for messages."""
        return _replace_variables(self.program, lambda name: f"${{{name.removesuffix('-')}}}", str)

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


def needs_file(script: str) -> bool:
    """Return whether the script must run from a file, rather than in the shell that we start."""
    shebang = read_shebang(script)
    if shebang is not None and not shebang.is_plain_sh:
        return True
    return _OWN_PATH_IN_SH.search(_AWK_PROGRAM.sub("", script)) is not None


def launch_script(script: str, args: Sequence[str], prepare: str) -> str:
    """Return the ``sh`` commands that run ``script`` in its program.

    The commands in ``prepare`` set the folder and the variables, for the program alone.
    """
    shebang = read_shebang(script)
    if shebang is None:
        # An added #! line would shift the line numbers in errors. This also covers a second pass.
        shebang, script = Shebang([], "/bin/sh", []), f"set -e; {script}"
    settings = shebang.wrapper[1:]
    has_variables = any(_VARIABLE_MARK in word for word in settings)
    if has_variables and all(map(_ASSIGNMENT.match, settings)):
        # As arguments of env, the values would be visible to other accounts.
        prepare += f"set -- {_shell_words(shebang.command()[len(shebang.wrapper) :])}\n"
        prepare += f"export {_shell_words(settings)}\n"
        needed, command = '"$1"', f'{_shell_words(shebang.wrapper[:1])} "$@"'
    else:
        # The options of env may change where it looks, so env must then report a missing program.
        words = shebang.command()
        is_on_path = len(shebang.wrapper) == 1 and _base_name(words[0]) == "env"
        needed = _shell_words([shebang.program if is_on_path else words[0]])
        command = _shell_words(words)
    test = f"command -v -- {needed} >/dev/null 2>&1 || {{ echo '{NO_PROGRAM}' >&2; exit 127; }}"
    arguments = shlex.join(args)
    return run_from_file(
        script.lstrip(_LEADING_SPACE),
        f'{prepare}{test}\nexec {command} "$pf_file" {arguments}',
        may_reopen=_OWN_PATH.search(_AWK_PROGRAM.sub("", script)) is not None,
        otherwise=f"{prepare}{_WITHOUT_FILE} {arguments}" if shebang.is_plain_sh else "",
    )


def _shell_words(words: Sequence[str]) -> str:
    """Quote words for ``sh``. As in ``env -S``, an unset variable alone makes no word."""

    def expansion(name: str) -> str:
        return f'"${{{name}}}"' if name.endswith("-") else f'${{{name}+"${name}"}}'

    return " ".join(_replace_variables(word, expansion, shlex.quote) or "''" for word in words)


def _replace_variables(
    word: str, variable: Callable[[str], str], text: Callable[[str], str]
) -> str:
    parts = enumerate(word.split(_VARIABLE_MARK))
    return "".join(variable(part) if index % 2 else text(part) for index, part in parts if part)


def _base_name(path: str) -> str:
    return re.split(r"[/\\]", path)[-1]


def _split_like_env(text: str) -> list[str]:
    """Split the argument of ``env -S`` here, because not every ``env`` has that option."""
    try:
        return shlex.split(_OUTSIDE_QUOTES.sub(_translate_env_syntax, text))
    except ValueError:  # an unclosed quotation mark, which the program then reports
        return text.split()


def _translate_env_syntax(found: re.Match[str], suffix: str = "") -> str:
    """Mark a variable, or resolve an escape that ``env -S`` has and ``shlex`` does not."""
    if found["name"]:
        return f"{_VARIABLE_MARK}{found['name']}{suffix}{_VARIABLE_MARK}"
    if found[0].startswith('"'):
        return _IN_DOUBLE_QUOTES.sub(lambda inner: _translate_env_syntax(inner, "-"), found[0])
    return {r"\$": "$", r"\_": " "}.get(found[0], found[0])


def _program_index(words: Sequence[str]) -> int:
    """Return the position of the program, which may follow a wrapper and that wrapper's options."""
    if _base_name(words[0]) not in _WRAPPERS:
        return 0
    for index, word in enumerate(words[1:], 1):
        is_option = word.startswith("-") or words[index - 1] in _ENV_OPTIONS_WITH_VALUE
        if not is_option and "=" not in word:
            return index
    return 0
