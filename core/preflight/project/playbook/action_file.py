"""An action as it is loaded, before each of its uses is expanded."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from preflight.project.playbook.model import Role
from preflight.project.playbook.steps import Step
from preflight.templating.inputs import Input


class ActionFile(msgspec.Struct, frozen=True, kw_only=True):
    """A loaded ``action.yml``, with its steps in execution order."""

    steps: list[Step]
    inputs: Mapping[str, Input]
    become: object = None
    role: Role | None = None
    in_roles: bool = False
    plugins: Mapping[str, str] = {}  # the Git reference of each, which is shown and never fetched
