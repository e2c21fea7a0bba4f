"""What each version of a review binds. No other code compares version numbers.

A digest cannot be converted, so an apply computes each fingerprint as the review's version did.
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from preflight.advice import Advice
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning, Warn

VERSION = 11

# An approval binds every field of a task, of its actions and of its host, except these.
EXEMPT_IN_TASK = frozenset(
    {
        *("name", "id", "file", "line"),  # labels; the key identifies the task
        "tags",  # they select tasks, and the review holds the selection
        *("params", "for_each", "become"),  # bound after rendering, without the password
        "known",  # the declarations of an action's inputs, whose effect is in the params
        "role",  # like all variables, a role's are bound where a task reads them
        "hosts_file",  # it only decides which file a source is, and that file is bound
        "typed_in",  # likewise, and only a one-off command has it
        "keeps_tags",  # its effect is in the params
        "check_ahead",  # it only saves round trips
    }
)
EXEMPT_IN_HOST = frozenset(
    {
        *("password", "private_key", "private_key_passphrase"),  # they only prove the login
        "sudo_password",  # likewise
        *("known_hosts_file", "project_known_hosts", "ca_file"),  # they differ between controllers
        *("vars", "groups"),  # they take effect through templates
        *("platform", "mac", "timeout", "out_of_service"),  # they do not affect a task
    }
)


class Format(NamedTuple):
    """Each field says whether a version binds something."""

    inputs: bool  # sources and secrets; without them, only masked params and diffs
    whole_task: bool  # conditions, the order of tasks, the login, and the modes of sources
    plugin_files: bool
    consequences: bool  # tasks that wait for others, what a change deletes, and health checks
    indirect_names: bool  # computed names of secrets, paths behind links, and pruned folders
    removed_contents: bool  # each file in a folder that is removed whole
    excluded_sources: bool  # the files of a source folder that the task leaves out
    new_programs: bool  # the existing files of a folder that become executable
    lfs_content: bool  # the content that a Git LFS pointer stands for, and not its own text
    config_files: bool  # those that a plugin declares in its config
    finder_files: bool  # such as .DS_Store in a source folder, which the apply then copies
    all_builds: bool  # a plugin's builds for all platforms, and not only the one that runs
    meanings: bool  # of #! lines, the tag never, PowerShell's errors and templates, as of 0.17.0

    @classmethod
    def of(cls, version: int) -> Format:
        return cls(
            inputs=version >= 2,
            whole_task=version >= 3,
            plugin_files=version >= 4,
            consequences=version >= 5,
            indirect_names=version >= 6,
            removed_contents=version in (5, 6),
            excluded_sources=version <= 6,
            new_programs=version >= 7,
            lfs_content=version >= 8,
            config_files=version >= 9,
            finder_files=version <= 8,
            all_builds=version >= 10,
            meanings=version >= 11,
        )

    def warnings(self) -> list[NamedWarning]:
        """Return a warning if the format is too old to bind a whole task."""
        if self.whole_task:
            return []
        if self.inputs:
            return [not_covered("conditions or the login")]
        return [not_covered("script files, secrets, plugins, become, or tasks whose check failed")]


CURRENT = Format.of(VERSION)


def not_covered(what: str) -> NamedWarning:
    return Warn.OLD_REVIEW.saying(
        f"this review was saved by an older version and does not cover {what}; "
        f"{Advice.REVIEW_AGAIN} to cover them"
    )


def version_2_definition(spec: TaskSpec, host: Host, account: str | None) -> list[list[object]]:
    """Return the few settings that version 2 bound instead of the whole task, for each digest."""
    settings = spec.timeout, spec.retries, spec.concurrency, spec.tolerates_failure
    target = dict(replace(host, template_name="").names())
    del target["groups"]
    groups: list[list[object]] = [[spec.module, settings, account, target]]
    if spec.handles_result:
        groups.append([spec.changed_when, spec.failed_when, spec.read_only])
    return groups
