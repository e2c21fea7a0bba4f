"""Decide whether Ansible may take its next step.

The scan before a run cannot follow every dynamic include or template, so these guards apply the
same refusals to what Ansible is really about to do.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from preflight_ansible import refusals, together

SSH_PORT = 22

# These change nothing on any machine, whatever their arguments.
_READING_ACTIONS = frozenset(
    {"assert", "debug", "fail", "find", "gather_facts", "getent", "group_by", "include_vars"}
    | {"pause", "ping", "set_fact", "set_stats", "setup", "slurp", "stat", "validate_argument_spec"}
    | {"wait_for", "wait_for_connection"}
)

# In check mode, script and unarchive skip with these words if a real run would do nothing either.
_ALREADY_DONE = re.compile(r"matching (creates|removes) option$|^skipped, since .* exists$")
_NO_CHECK_MODE = re.compile(r"(support|not in) check mode|[Cc]heck mode .*not .*supported")


@dataclass(frozen=True)
class Play:
    """The running play. ``machines`` counts its machines in the whole run."""

    machines: int
    serial: object = None
    max_fail_percentage: object = None


@dataclass(frozen=True)
class Step:
    """An Ansible task or loop item whose ``when`` has passed, with its keywords rendered."""

    action: str
    host: str
    connection: str
    delegate_to: str
    has_other_address: bool
    remote_user: str
    port: int
    run_once: bool
    throttle: int
    any_errors_fatal: bool
    registers: bool
    is_async: bool
    check_mode: bool
    never_changes: bool
    arguments: list[str]
    added_host: str
    no_log: bool
    timeout: int

    @property
    def short_action(self) -> str:
        return self.action.rpartition(".")[2]

    @property
    def only_reads(self) -> bool:
        """Whether the step is known to change nothing, even outside check mode."""
        action = self.short_action
        return action in _READING_ACTIONS or action.endswith(("_facts", "_info"))


def refusal_of_step(step: Step, target: str, login: str) -> str:
    """Return why a step must not run, or an empty string."""
    if step.host != target:  # the limit has also matched a group with the target's name
        return refusals.group_named_like_target(target)
    if step.short_action == "synchronize":
        return refusals.SYNCHRONIZE
    if step.short_action == "pause" and not {"seconds", "minutes"} & set(step.arguments):
        return refusals.PROMPT
    if step.short_action == "add_host" and step.added_host != target:
        return refusals.ADD_HOST
    if step.connection == "local":
        return ""
    if step.delegate_to not in ("", target):
        return refusals.delegation(step.delegate_to)
    if step.connection != "preflight":
        return refusals.other_connection(step.connection)
    if step.has_other_address:
        return refusals.OTHER_ADDRESS
    if step.remote_user not in ("", login):
        return refusals.remote_user(step.remote_user, login)
    if step.port not in (0, SSH_PORT):
        return refusals.port(step.port)
    return ""


def refusals_in_play(step: Step, play: Play) -> Iterator[together.Refusal]:
    """Yield what a step would need the other machines of its play for."""
    if step.short_action == "gather_facts":  # it runs even if tags leave out all other tasks
        return
    is_repeatable = step.short_action in together.REPEATABLE_ACTIONS and not step.registers
    values = {
        "serial": play.serial,
        "max_fail_percentage": play.max_fail_percentage,
        "any_errors_fatal": step.any_errors_fatal,
        "throttle": step.throttle,
        "run_once": step.run_once and not is_repeatable,
    }
    for keyword in together.KEYWORDS:
        if refusal := together.refusal_of_keyword(keyword, values[keyword], play.machines):
            yield refusal


def needs_real_run(skipped: bool, message: str) -> bool:
    """Return whether an action has left out its work only because of check mode."""
    return bool(_NO_CHECK_MODE.search(message)) or (skipped and not _ALREADY_DONE.search(message))


def refusal_of_play(hosts: str, target: str) -> str:
    """Return why a play with this host pattern must not be skipped silently, or an empty string."""
    names = {name.strip() for name in (*hosts.split(","), *re.split(r"[,:]", hosts))}
    is_for_controller = bool(names & refusals.CONTROLLER_NAMES - {target})
    return refusals.CONTROLLER_PLAY if is_for_controller else ""


def would_write_in_dry_run(step: Step) -> bool:
    """Return whether a step ignores check mode, without a promise that it changes nothing."""
    return not (step.check_mode or step.never_changes or step.only_reads)
