"""``plan.json``: one target's tasks and the variables that they use."""

from __future__ import annotations

import msgspec

from preflight.bundles.manifest import decode_json
from preflight.parsing.nested import KeyPath
from preflight.parsing.number_keys import number_key_paths, restore_number_keys
from preflight.project.playbook.model import TaskSpec
from preflight.project.settings import ProjectSettings
from preflight.templating.inventory import Answers
from preflight.warnings import Level

PLAN_NAME = "plan.json"
EMPTY_MARKER = ".preflight-empty"  # stands for an empty folder, as a bundle holds only files
FILES_DIR = "files"
"""The bundle directory that mirrors the project's files."""


class BundledPlan(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The stored plan. Its field names, and those of the nested structs, are a file format.

    ``playbook``, ``start`` and ``plugin_folder`` are relative to :data:`FILES_DIR`. Plugins run
    in ``start``. In a bundle from before 0.17.0, that is where ``stage`` was started, and
    ``plugin_folder`` may name another folder for them.
    ``facts`` holds the commands of custom facts. ``inventory`` holds what the tasks read through
    ``groups`` and ``hostvars``, and is ``None`` if they use neither name. ``number_keys`` are
    the paths of the keys in this plan that stand for numbers.
    """

    name: str
    playbook: str
    start: str
    vars: dict[str, object]
    tasks: list[TaskSpec]
    plugins: dict[str, dict[str, object]] = {}
    project: str = ""
    environment: str = ""
    facts: dict[str, str | dict[str, str]] = {}
    settings: ProjectSettings = ProjectSettings()
    groups: list[str] = []
    health: list[TaskSpec] = []
    warnings: dict[str, Level] = {}
    plugin_folder: str = ""
    inventory: Answers | None = None
    number_keys: list[KeyPath] = []


def encode_plan(plan: BundledPlan) -> bytes:
    """Encode a plan as indented JSON. Maps are not sorted: templates depend on their order."""
    plan = msgspec.structs.replace(plan, number_keys=list(number_key_paths(plan)))
    return msgspec.json.format(msgspec.json.encode(plan, enc_hook=str)) + b"\n"


def decode_plan(data: bytes) -> BundledPlan:
    """Decode a plan. Raises :class:`ConfigError`."""
    plan = decode_json(PLAN_NAME, data, BundledPlan)
    if plan.number_keys:
        restore_number_keys(plan, set(plan.number_keys))
    return plan
