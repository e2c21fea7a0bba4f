"""Warn before a run about due handlers that no run will reach."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.run.state.digests import Digests
from preflight.run.state.files import StatePaths, read_state, read_target_name
from preflight.run.state.model import PlaybookState
from preflight.warnings import NamedWarning, Warn


def abandoned_triggers(
    paths: StatePaths,
    digests: Digests,
    *,
    root: Path,
    current: str,
    inventory: Collection[str],
    targets: Collection[str],
) -> Iterator[NamedWarning]:
    """Yield a warning for handlers that are due under a playbook or target name that is gone.

    Playbook names are relative to ``root``. This run applies the playbook ``current``, which in a
    bundle is no file, to ``targets``.
    """
    for target in paths.stored_targets():
        is_known = target in inventory
        if is_known and target not in targets:
            continue
        for playbook, path in paths.stored_playbooks(target).items():
            if is_known and (playbook == current or (root / playbook).exists()):
                continue
            with suppress(ConfigError):  # `state show` reports damaged files
                if due := _due_handlers(read_state(path, read_target_name(path), digests)):
                    missing = f"playbook {playbook}" if is_known else "that target"
                    yield (
                        Warn.ON_CHANGE_NOT_RUN.saying(
                            f"on_change tasks are still pending on {target} ({', '.join(due)}), "
                            f"but {missing} was not found: apply it under its old name, or delete "
                            f"{path}"
                        )
                    )


def _due_handlers(state: PlaybookState) -> list[str]:
    waiting = {each.handler for each in state.triggers if not state.is_switched_off(each)}
    return [handler for handler in state.due if handler in waiting]
