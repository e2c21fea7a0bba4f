"""The params of a task with ``module: ansible``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from preflight_sdk import InvalidParams
from preflight_sdk.params import load

_PATH = {"format": "controller-path"}
_TEXT = {"format": "text"}


@dataclass(frozen=True)
class Params:
    """Runs an Ansible playbook, a list of roles, a task file or one module."""

    playbook: str = field(default="", metadata={**_PATH, "description": "an Ansible playbook"})
    roles: list[str] = field(
        default_factory=list[str],
        metadata={**_TEXT, "description": "Ansible roles, which run in this order in one play"},
    )
    tasks: str = field(default="", metadata={**_PATH, "description": "a file of Ansible tasks"})
    module: str = field(default="", metadata={**_TEXT, "description": "one Ansible module"})
    args: dict[str, object] = field(
        default_factory=dict[str, object],
        metadata={**_TEXT, "description": "the arguments of module"},
    )
    vars: dict[str, object] = field(
        default_factory=dict[str, object],
        metadata={**_TEXT, "description": "variables for Ansible, which does not render them"},
    )
    tags: list[str] | str = field(
        default="",
        metadata={**_TEXT, "description": "run only the Ansible tasks with one of these tags"},
    )
    skip_tags: list[str] | str = field(
        default="",
        metadata={**_TEXT, "description": "leave out the Ansible tasks with one of these tags"},
    )
    vault_password: str = field(
        default="",
        metadata={"format": "password", "description": "the password of Ansible Vault"},
    )
    show_diff: bool = field(
        default=False,
        metadata={"description": "show the content of Ansible's diffs, which may be private"},
    )


def load_params(args: Mapping[str, object]) -> Params:
    """Return a task's params. Raises InvalidParams unless they name exactly one thing to run."""
    params = load(Params, args)
    given = [name for name in ("playbook", "roles", "tasks", "module") if getattr(params, name)]
    if not given:
        raise InvalidParams("say what Ansible should run: set playbook, roles, tasks or module")
    if len(given) > 1:
        raise InvalidParams(f"{' and '.join(given)} exclude each other: write one task for each")
    if params.args and not params.module:
        raise InvalidParams(f"args belongs to module: pass variables to {given[0]} in vars")
    if params.module and split_tags(params.tags):
        raise InvalidParams("a single module has no tags, so it would never run: remove tags")
    return params


def split_tags(value: Sequence[str] | str) -> list[str]:
    """Return the names in a list of tags, or in a comma-separated string."""
    text = value if isinstance(value, str) else ",".join(value)
    return [name.strip() for name in text.split(",") if name.strip()]
