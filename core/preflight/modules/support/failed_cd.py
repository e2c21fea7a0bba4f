"""Find a ``cd FOLDER && …`` whose failure ``sh -e`` passes over.

The script runs unchanged. Its text shows which ``cd`` has no handling of a failure, and the shell's
own error message shows which one failed. Code that is not understood gets no warning.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

_HERE_DOCUMENT = re.compile(r"""(?ms)<<-?[ \t]*['"\\]?(\w+)['"]?([^\n]*)\n.*?^\t*\1$""")
_WORD = r"""(?:'[^']*'|"(?:\\.|[^"\\])*"|\$\([^()]*\)|\\.|[<>]&|[^\s;&|()])+"""
_TOKEN = re.compile(rf"#.*|{_WORD}|&&|\|\||[\n;&|()]")
_EXPANSION = re.compile(r"\$\w+|\$\{.*\}|\$\(.*\)|`.*`|^~[^/]*|[*?]|\[.*\]")
_QUOTING = re.compile(r"""['"\\]""")
# The message of dash and BusyBox, or that of Bash, whose cause is translated.
_FAILURE = re.compile(r"(?m)\bcd: (?:line \d+: )?(?:can't cd to )?(.+?)(?:: [^:\n]+)?$")


def swallowed_failures(script: str, output: str) -> list[str]:
    """Return the folders that a script could not enter, according to its output, and ignored."""
    failed: list[str] = list(dict.fromkeys(_FAILURE.findall(output)))
    if not failed:
        return []
    patterns = [
        ".*".join(map(re.escape, _EXPANSION.split(folder)))
        for command in _commands(script)
        for folder in _unhandled(command)
    ]
    return [path for path in failed if any(re.fullmatch(pattern, path) for pattern in patterns)]


def first_folder(script: str) -> str:
    """Return the literal path in such a ``cd``, or "" if the script could create it beforehand."""
    commands = [command for command in _commands(script) if command[0] != "set"]
    if len(commands) < 2 or commands[0][0] != "cd" or commands[0][2:3] != ["&&"]:
        return ""
    folder = next(_unhandled(commands[0]), "")
    return folder if folder.startswith("/") and not _EXPANSION.search(folder) else ""


def _commands(script: str) -> list[list[str]]:
    """Split a script into lists of words and operators, without what is in brackets."""
    commands: list[list[str]] = [[]]
    depth = 0
    for token in _TOKEN.findall(_HERE_DOCUMENT.sub(r"\2", script).replace("\\\n", "")):
        command = commands[-1]
        if token in (")", "}"):
            depth = max(depth - 1, 0)  # a pattern of "case" has no opening bracket
        elif token in ("(", "{"):
            depth += 1
            command.append(token)
        elif depth or token.startswith("#") or (not command and token in ("then", "else", "do")):
            continue
        elif token not in ("\n", ";", "&"):
            command.append(token)
            if "$?" in token and len(commands) > 1:  # this handles the previous command's failure
                commands[-2].append("||")
        elif command and command[-1] not in ("&&", "||", "|"):
            commands.append([])
    return [command for command in commands if command]


def _unhandled(command: list[str]) -> Iterator[str]:
    """Yield the folder of each ``cd`` that has ``&&`` after it, and is not used as a test."""
    if command[0] in ("if", "elif", "while", "until", "!"):
        return
    words = ["&&", *(word for word in command if word not in ("--", "-P", "-L"))]
    for index in range(len(words)):
        match words[index:]:
            case ["&&", "cd", _, "&&", "break" | "continue" | "exit", *_]:
                pass  # a search for a folder that exists
            case ["&&", "cd", folder, "&&", *rest] if "||" not in rest:
                yield _QUOTING.sub("", folder)
            case _:
                pass
