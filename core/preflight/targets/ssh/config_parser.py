"""Parse ``ssh_config`` files, and select the lines that apply to a host.

There are two stages. :func:`read_lines` parses a file and its includes once, for all hosts.
:class:`HostOptions` then walks those lines for one host, by OpenSSH's rules: a ``Host`` or
``Match`` line applies up to the next one, and the first value of an option wins. ``config.py``
interprets the collected options.

docs/internals/adr/0007 explains why asyncssh's parser is not used.
"""

from __future__ import annotations

import getpass
import glob
import os
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from pathlib import Path

import msgspec

_LINE = re.compile(r"([A-Za-z][A-Za-z0-9]*)(?:\s*=\s*|\s+|$)(.*)")
_MAX_INCLUDE_DEPTH = 16  # OpenSSH's READCONF_MAX_DEPTH


class Option(msgspec.Struct, frozen=True):
    """An option line, with its ``name`` in lower case and its ``location`` as ``file:line``."""

    location: str
    name: str
    args: list[str]


class Include(msgspec.Struct, frozen=True):
    """The lines of included files, sorted by file name."""

    files: list[list[Line]]


class Condition(msgspec.Struct, frozen=True):
    """A ``Host`` or ``Match`` line, which applies up to the next one."""

    location: str
    kind: str
    args: list[str]


Line = Option | Include | Condition


class _ParsedFile(msgspec.Struct, frozen=True):
    lines: list[Line]
    stamps: dict[str, tuple[int, int]]


_cache: dict[Path, _ParsedFile] = {}


def read_lines(path: Path, names: Collection[str]) -> list[Line]:
    """Return a file's lines, keeping only the options in ``names``. Cached until a file changes.

    Relative includes are resolved against the file's folder. Raises ``OSError``, or ``ValueError``
    for a syntax error.
    """
    cached = _cache.get(path)
    if cached is None or any(_stamp(name) != stamp for name, stamp in cached.stamps.items()):
        stamps: dict[str, tuple[int, int]] = {}
        cached = _cache[path] = _ParsedFile(_parse(path, path.parent, names, stamps, 0), stamps)
    return cached.lines


def _stamp(path: str) -> tuple[int, int]:
    try:
        status = os.stat(path)
    except FileNotFoundError:  # an included file was removed
        return -1, -1
    return status.st_mtime_ns, status.st_size


def _parse(
    path: Path,
    folder: Path,
    names: Collection[str],
    stamps: dict[str, tuple[int, int]],
    depth: int,
) -> list[Line]:
    stamps[str(path)] = _stamp(str(path))
    lines: list[Line] = []
    # splitlines() would also split at characters that OpenSSH does not.
    for number, text in enumerate(path.read_text("utf-8-sig", "replace").split("\n"), 1):
        text = text.strip()
        if not text or text.startswith("#"):
            continue
        location = f"{path}:{number}"
        parts = _LINE.fullmatch(text)
        if parts is None:
            raise ValueError(f"{location}: {text!r} is not a valid option")
        name = parts[1].lower()
        if name in ("proxycommand", "knownhostscommand") and parts[2]:
            args = [parts[2]]  # a shell will split it
        else:
            args = _split_args(parts[2], location)
        if not args:
            raise ValueError(f"{location}: {parts[1]} has no value")
        match name:
            case "host" | "match":
                lines.append(Condition(location, name, args))
            case "include":
                if depth >= _MAX_INCLUDE_DEPTH:
                    raise ValueError(
                        f"{location}: Include is nested more than {_MAX_INCLUDE_DEPTH} levels deep"
                    )
                files = [file for arg in args for file in _included(arg, folder)]
                lines.append(
                    Include([_parse(file, folder, names, stamps, depth + 1) for file in files])
                )
            case _ if name in names:
                lines.append(Option(location, name, args))
            case _:
                pass  # an option that we do not use
    return lines


def _split_args(text: str, location: str) -> list[str]:
    """Split a value into arguments. A backslash escapes a quote, itself or an unquoted space."""
    args: list[str] = []
    arg: str | None = None  # None between arguments, since "" is a valid argument
    quote = ""  # the quote that is open
    offsets = iter(range(len(text)))
    for offset in offsets:
        char, following = text[offset], text[offset + 1 : offset + 2]
        escapable = "\"'\\" if quote else "\"'\\ "
        if char == "\\" and following and following in escapable:
            arg = (arg or "") + following
            next(offsets)
        elif char == quote:
            quote = ""
        elif quote:
            arg = (arg or "") + char
        elif char in "\"'":
            quote, arg = char, arg or ""
        elif char in " \t":
            if arg is not None:
                args.append(arg)
            arg = None
        elif char == "#" and arg is None:
            break  # a trailing comment
        else:
            arg = (arg or "") + char
    if quote:
        raise ValueError(f"{location}: unterminated quote")
    return args if arg is None else [*args, arg]


def _included(arg: str, folder: Path) -> list[Path]:
    """Return the files that an ``Include`` pattern matches. As in a shell, ``*`` skips dotfiles."""
    paths = glob.glob(str(folder / os.path.expanduser(arg)))
    return [path for path in map(Path, sorted(paths)) if path.is_file()]


REPEATABLE = ("identityfile", "certificatefile")
"""Options that accumulate values. For all others, the first value wins."""

_COMMAND = "exec /bin/sh"  # the remote command that ``Match command`` sees
_MAY_BE_EMPTY = ("tagged", "command")
_TOKEN = re.compile(r"%(.)|\$\{([^}]*)\}")


class HostOptions:
    """The options that apply to one host.

    ``match_exec`` receives the location and command of a ``Match exec``, and returns its result.
    """

    def __init__(
        self,
        address: str,
        username: str,
        port: int,
        match_exec: Callable[[HostOptions, str, str], bool],
    ) -> None:
        self.needs_final_pass = False
        self.original_host = address
        self.options: dict[str, Option] = {}
        self.repeated: dict[str, list[Option]] = {}
        self._final = False
        self._match_name = address
        self._match_exec = match_exec
        if username:
            self.options["user"] = Option("", "user", [username])
        if port:
            self.options["port"] = Option("", "port", [str(port)])

    def text(self, name: str) -> str:
        """Return an option's first argument, or an empty string if it is not set."""
        line = self.options.get(name)
        return line.args[0] if line is not None else ""

    @property
    def user(self) -> str:
        """The account to log in with."""
        return self.text("user") or getpass.getuser()

    @property
    def hostname(self) -> str:
        """The expanded ``HostName``, or an empty string."""
        line = self.options.get("hostname")
        return expand(line.args[0], line.location, {"h": self.original_host}) if line else ""

    @property
    def host(self) -> str:
        """The name or address to connect to."""
        return (self.hostname or self.original_host).lower()

    def start_final_pass(self) -> None:
        """Prepare the second pass, in which ``Host`` blocks match the resolved name."""
        self._final = True
        self._match_name = self.host
        self.options["hostname"] = Option("", "hostname", [self._match_name.replace("%", "%%")])

    def collect(self, lines: Sequence[Line]) -> None:
        """Collect the options of all matching blocks."""
        active = True
        for line in lines:
            match line:
                case Condition(_, "host", args):
                    active = matches_list(args, self._match_name)
                case Condition(location, _, args):
                    active = self._match(location, args)
                case Include(files) if active:
                    for inner in files:
                        self.collect(inner)
                case Option(_, name, args) if active:
                    if name in REPEATABLE:
                        earlier = self.repeated.setdefault(name, [])
                        if all(other.args != args for other in earlier):
                            earlier.append(line)
                    elif not (self._proxy_is_set(name) or _is_unset(line)):
                        self.options.setdefault(name, line)
                case _:
                    pass

    def _proxy_is_set(self, name: str) -> bool:
        """Return whether an earlier ``ProxyJump`` or ``ProxyCommand`` overrides this one."""
        if name == "proxyjump":
            return "proxycommand" in self.options
        return name == "proxycommand" and self.text("proxyjump").lower() not in ("", "none")

    def _match(self, location: str, args: list[str]) -> bool:
        """Return whether all criteria of a ``Match`` line hold. ``!`` negates a criterion.

        Once one has failed, the rest are only parsed, so that a later ``exec`` does not run.
        """
        matches = True
        criteria = iter(args)
        for criterion in criteria:
            name, separator, value = criterion.removeprefix("!").partition("=")
            name = name.lower()
            if name in ("all", "canonical", "final"):
                self.needs_final_pass = self.needs_final_pass or name == "final"
                result = name == "all" or self._final
            else:
                arg = value if separator else next(criteria, None)
                if arg is None or not (arg or name in _MAY_BE_EMPTY):
                    raise ValueError(f"{location}: Match {name} has no value")
                result = matches and self._criterion(location, name, arg)
            matches = matches and result != criterion.startswith("!")
        return matches

    def _criterion(self, location: str, name: str, value: str) -> bool:
        match name:
            case "host":
                value, subject = value.lower(), self.host
            case "originalhost":
                value, subject = value.lower(), self.original_host.lower()
            case "user":
                subject = self.user
            case "localuser":
                subject = getpass.getuser()
            case "tagged":
                subject = self.text("tag")
            case "command":
                subject = _COMMAND
            case "sessiontype":
                subject = "exec"
            case "exec":
                return self._match_exec(self, location, value)
            case _:
                raise ValueError(f"{location}: Match {name} is not supported")
        return matches_list(value.split(","), subject) if subject else not value


def expand(text: str, location: str, tokens: Mapping[str, str]) -> str:
    """Expand tokens such as ``%h`` and ``${VARIABLE}``. Raises ``ValueError`` for unknown ones."""

    def substitute(match: re.Match[str]) -> str:
        letter, variable = match.groups()
        if letter == "%":
            return "%"
        value = tokens.get(letter) if letter else os.environ.get(variable)
        if value is None:
            raise ValueError(f"{location}: can't expand {match[0]!r}")
        return value

    return _TOKEN.sub(substitute, text)


def _is_unset(line: Option) -> bool:
    """Return whether this is ``ConnectTimeout none``, which lets a later value apply."""
    return line.name == "connecttimeout" and line.args[0] == "none"


def matches_list(patterns: Iterable[str], text: str) -> bool:
    """Return whether ``text`` matches an OpenSSH pattern list (``*``, ``?``, ``!`` to exclude)."""
    matched = False
    for pattern in patterns:
        negated = pattern.startswith("!")
        if _compile_pattern(pattern.removeprefix("!")).fullmatch(text):
            if negated:
                return False
            matched = True
    return matched


@lru_cache(maxsize=4096)
def _compile_pattern(pattern: str) -> re.Pattern[str]:
    # Only * and ? are special, so fnmatch does not fit.
    special = {"*": ".*", "?": "."}
    return re.compile("".join(special.get(char, re.escape(char)) for char in pattern), re.DOTALL)
