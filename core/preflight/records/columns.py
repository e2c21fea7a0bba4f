"""The facts that the operator has added to the console's list of machines, and the list's order."""

from __future__ import annotations

from pathlib import Path

import msgspec

from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory

WORST_FIRST = "worst first"
INVENTORY_ORDER = "inventory order"


class Columns(msgspec.Struct, frozen=True, kw_only=True):
    """``order`` is one of the two orders above, or one of the ``facts``."""

    facts: tuple[str, ...] = ()
    order: str = WORST_FIRST
    is_descending: bool = False


def columns_path(project: Path) -> Path:
    return project / ".preflight" / "console" / "columns.json"


def read_columns(project: Path) -> Columns:
    """Return the last choice. A missing or damaged file counts as none."""
    try:
        columns = msgspec.json.decode(columns_path(project).read_bytes(), type=Columns)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return Columns()
    return with_facts(columns, columns.facts)


def save_columns(project: Path, columns: Columns) -> None:
    """Raises ``OSError``."""
    path = columns_path(project)
    ensure_private_directory(path.parent)
    atomic_write(path, msgspec.json.encode(columns))


def with_facts(columns: Columns, facts: tuple[str, ...]) -> Columns:
    """Replace the facts. Without the column that it was sorted by, the list is worst first."""
    if columns.order in (INVENTORY_ORDER, *facts):
        return msgspec.structs.replace(columns, facts=facts)
    return Columns(facts=facts)
