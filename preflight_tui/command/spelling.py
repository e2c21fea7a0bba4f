"""Decide which flag a word on the command line means.

A flag may be shortened to a prefix that no other flag of the command has. Two kinds of word are
refused instead, because a wrong guess would do harm:

- a prefix of a flag declared with ``lifts_safeguard``, such as ``--all`` for ``--allow-empty``;
- another tool's flag that would be read as one of ours, such as Ansible's ``--check`` as
  ``--checksum``, or OpenTofu's ``-exclude=x`` as ``-e xclude=x``.
"""

from __future__ import annotations

from argparse import REMAINDER
from collections.abc import Mapping, Sequence

from preflight_tui.command.shared.flag_options import Flag

_DRY_RUN_FLAGS = ("--check", "-C", "--diff", "--dry-run", "--dryrun", "-n", "--noop", "--whatif")
# The commands that change a target, and how to see beforehand what they would do.
_DRY_RUN_HINTS = {
    "apply": "did you mean 'check'? That command changes nothing",
    "retry": "'check PLAYBOOK' shows what is left to change",
    "exec": "'inventory list' shows the targets",
    "exec --module": "without --apply, it only checks",
    "demo": "it only writes to a folder of its own",
    "plugin run": "without --apply, it only checks",
}
# Terraform's flags have one dash, so they would be read as -t, -e or -v with a value.
_ONE_DASH_HINTS = {
    "-exclude": "name the targets to include with --target",
    "-target": "did you mean '--target'?",
    "-var": "did you mean '--var'?",
    "-var-file": "set each variable with --var",
}
# Ansible's flags that no command has, and what replaces them where a playbook is run.
_ANSIBLE_HINTS = {
    ("-l",): "choose targets with --target",
    ("-i", "--inventory"): (
        "the inventory is in preflight.yml; for Ansible's file, write "
        "'inventory: {hosts_file: FILE}' there"
    ),
    ("-f", "--forks"): "did you mean '--concurrency'?",
    ("-D", "--diff"): "'check' shows diffs, and so does 'apply -v'",
    ("--syntax-check",): "'validate PLAYBOOK' finds errors without contacting a target",
    ("--list-hosts", "--list-tags", "--list-tasks"): "'plan PLAYBOOK' lists targets and tasks",
    ("--start-at-task",): (
        "'retry' continues a failed run; to run only some tasks, give them tags and use --tags"
    ),
    ("-b", "--become"): "write 'become: true' in the playbook",
    ("-k", "--ask-pass"): (
        "on a terminal, you are asked if an SSH login needs a password; to store one, run "
        "'secret encrypt NAME', and give the host 'password: secret:NAME'"
    ),
    ("-K", "--ask-become-pass"): "use --secret-var become_password",
    ("-u", "--user"): "set 'username' in the inventory; exec also has --become-user",
}


class SpellingError(Exception):
    """A word is ambiguous, or must not be taken for a flag. The message says what to write."""


def spell_out(argv: Sequence[str], command: str, flags: Mapping[str, Flag]) -> list[str]:
    """Expand the abbreviated ``flags`` of a command. Raises :class:`SpellingError`.

    Unknown words are left for the parser to report.
    """
    spelled = list(argv)
    options = argv[: argv.index("--")] if "--" in argv else argv
    if command == "exec" and any(word.partition("=")[0] == "--module" for word in options):
        command = "exec --module"
    only_checks = command in ("plugin run", "exec --module") and "--apply" not in argv
    for index, argument in enumerate(argv):
        if argument == "--":
            break
        word, equals, value = argument.partition("=")
        flag = word
        if word not in flags:
            flag = _expand(word, flags)
            is_harmless = only_checks and flag != word
            if not is_harmless:
                _refuse_dry_run(word, command)
            if word in _ONE_DASH_HINTS:
                raise SpellingError(f"{word} is not a flag here: {_ONE_DASH_HINTS[word]}")
        if flag != word:
            spelled[index] = f"{flag}{equals}{value}"
        if flag in flags and flags[flag].action.nargs == REMAINDER:
            break
    return spelled


def ansible_hint(word: str, command: str) -> str:
    """Return what to write instead of a flag of ``ansible-playbook``, or an empty string."""
    if command not in ("apply", "check"):
        return ""
    for flags, hint in _ANSIBLE_HINTS.items():
        if word in flags:
            return f"{word} is not a flag here: {hint}"
    return ""


def _expand(word: str, flags: Mapping[str, Flag]) -> str:
    """Return the flag that ``word`` abbreviates, or ``word`` itself if there is none."""
    if not word.startswith("--") or word == "--":
        return word
    matches = [name for name in flags if name.startswith(word)]
    if not matches:
        return word
    if len(matches) > 1:
        raise SpellingError(f"ambiguous option: {word} could match {', '.join(matches)}")
    (flag,) = matches
    if flags[flag].lifts_safeguard:
        raise SpellingError(
            f"{word} is not a flag here; if you mean {flag}, which lifts a safeguard, "
            "write it in full"
        )
    return flag


def _refuse_dry_run(word: str, command: str) -> None:
    """Raise if ``word`` asks a command that changes targets for another tool's dry run."""
    is_short_for_check = word.startswith("--c") and "--check".startswith(word)  # as Ansible allows
    if command in _DRY_RUN_HINTS and (word in _DRY_RUN_FLAGS or is_short_for_check):
        raise SpellingError(f"{word}: {command} has no dry-run flag; {_DRY_RUN_HINTS[command]}")
