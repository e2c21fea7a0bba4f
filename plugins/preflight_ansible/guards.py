"""Decide whether Ansible may take its next step.

The scan before a run cannot follow every dynamic include or template, so these guards apply the
same refusals to what Ansible is really about to do.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from preflight_ansible import refusals

# These change nothing on any machine, whatever their arguments.
_READING_ACTIONS = frozenset(
    {"assert", "debug", "fail", "find", "gather_facts", "getent", "group_by", "include_vars"}
    | {"pause", "ping", "set_fact", "set_stats", "setup", "slurp", "stat", "validate_argument_spec"}
    | {"wait_for", "wait_for_connection"}
)

REPEATABLE_ACTIONS = ("assert", "debug", "fail")
"""These may have ``run_once``, unless they register a result that all machines should share."""


@dataclass(frozen=True)
class Step:
    """An Ansible task or loop item whose ``when`` has passed, with its keywords rendered."""

    action: str
    host: str
    connection: str
    delegate_to: str
    has_other_address: bool
    remote_user: str
    run_once: bool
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
    if step.run_once and (step.registers or step.short_action not in REPEATABLE_ACTIONS):
        return refusals.RUN_ONCE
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
    return ""


def refusal_of_play(hosts: str, target: str) -> str:
    """Return why a play with this host pattern must not be skipped silently, or an empty string."""
    names = {name.strip() for name in (*hosts.split(","), *re.split(r"[,:]", hosts))}
    is_for_controller = bool(names & refusals.CONTROLLER_NAMES - {target})
    return refusals.CONTROLLER_PLAY if is_for_controller else ""


def would_write_in_dry_run(step: Step) -> bool:
    """Return whether a step ignores check mode, without a promise that it changes nothing."""
    return not (step.check_mode or step.never_changes or step.only_reads)
