"""Run settings, durations, and the ``settings`` and ``secrets`` sections of preflight.yml."""

from __future__ import annotations

import re
from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.system.patterns import lazy_pattern

_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86400.0}
_PART = lazy_pattern(r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h|d)")

DURATION_PATTERN = r"^(?=.*[1-9])([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$"
_DURATION_DESCRIPTION = "a duration such as 90s, 5m or 1h30m"
Duration = Annotated[str, Meta(pattern=DURATION_PATTERN, description=_DURATION_DESCRIPTION)]
GitReference = Annotated[
    str, Meta(pattern=r"@", description="a Git reference such as host/org/repo/folder@v1")
]


class Settings(msgspec.Struct, frozen=True, kw_only=True):
    """The limits and timeouts of a run.

    ``cancel_grace``, ``init_timeout`` and ``timeout`` are in seconds. ``concurrency`` targets run
    at once, in ``processes`` processes. ``keep_runs`` counts finished runs; 0 keeps all.
    ``keep_from_plugins`` lists environment variables to hide from plugins, with ``*`` as a
    wildcard. The first three defaults come from docs/plugins/protocol.md, sections 2 and 5.
    """

    cancel_grace: float = 2.0
    init_timeout: float = 10.0
    max_message_bytes: int = 67_108_864
    concurrency: int = 32
    processes: int = 1
    keep_runs: int = 20
    timeout: float | None = None
    fail_fast: bool = False
    wait_for_targets: float = 0.0  # seconds from the start of the run
    bandwidth_limit: int = 0  # bytes per second; 0 for none
    checksum: bool = False
    keep_from_plugins: tuple[str, ...] = ()


_Count = Annotated[int, Meta(ge=1, description="a positive integer")]
_KeptRuns = Annotated[int, Meta(ge=0, description="a number of runs, or 0 for all")]
_MessageBytes = Annotated[int, Meta(ge=4096, description="a size of at least 4096 bytes")]
_Variable = Annotated[
    str,
    Meta(pattern=r"^[^=\s]+$", description="an environment variable name, with * as a wildcard"),
]


class ProjectSettings(
    msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """The ``settings`` section of ``preflight.yml``. Command-line flags take precedence."""

    cancel_grace: Duration | None = None
    init_timeout: Duration | None = None
    max_message_bytes: _MessageBytes | None = None
    concurrency: _Count | None = None
    processes: _Count | None = None
    keep_runs: _KeptRuns | None = None
    keep_from_plugins: list[_Variable] | None = None

    def overrides(self) -> dict[str, object]:
        """Return the values that are set, as :class:`Settings` fields with durations in seconds."""
        values: dict[str, object] = {}
        for name in self.__struct_fields__:
            value = getattr(self, name)
            if value is not None:
                values[name] = parse_duration(value) if isinstance(value, str) else value
        return values


def parse_duration(text: str) -> float:
    """Convert a duration such as ``90s``, ``5m`` or ``1h30m`` to seconds.

    Raises ``ValueError`` if it is empty, zero or has no unit.
    """
    if not re.fullmatch(DURATION_PATTERN, text.strip()):
        raise ValueError(f"{text!r} is not {_DURATION_DESCRIPTION}")
    return sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(text))


class SecretFile(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """One encrypted secret. ``file`` is relative to the project; ``type`` is informational."""

    file: str
    type: str = ""


class SecretsConfig(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The ``secrets`` section: the private key file, the public keys and the secrets by name."""

    identity: str = ""
    recipients: list[str] | None = None
    entries: dict[str, SecretFile] | None = None
