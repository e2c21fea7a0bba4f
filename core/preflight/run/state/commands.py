"""Remember the interrupted tasks of one-off commands, such as ``plugin run``.

Each run of a command has a new playbook, so its state is named after what its tasks do instead.
The state is stored apart from that of the playbooks, where ``status`` would find it, and only while
it holds a mark (``half_made.py``).
"""

from __future__ import annotations

from collections.abc import Container

from preflight.project.playbook.model import Playbook
from preflight.run.state.digests import Digests
from preflight.run.state.triggers import definition_of


def command_state_name(playbook: Playbook, marked: Container[str], digests: Digests) -> str:
    """Return a name that every repetition of a command shares. ``marked`` holds task keys.

    ``become`` is left out, because a command that was denied a step is often repeated with it.
    """
    tasks = [definition_of(task, digests) for task in playbook.tasks if task.key in marked]
    return digests.of_value([tasks, playbook.plugins])
