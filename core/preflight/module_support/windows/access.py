"""Compare the ``access`` param of ``file`` and ``directory`` with a path's ACL."""

from __future__ import annotations

from collections.abc import Mapping

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.module_support.params import Access
from preflight.module_support.windows.accounts import GROUP_SIDS, SERVICE_SIDS, builtin_name

# FileSystemRights without Synchronize, from the highest level to the lowest.
_MASKS = {"full": 0xF01FF, "modify": 0x301BF, "read": 0x200A9}
_ICACLS_RIGHTS = {"full": "F", "modify": "M", "read": "RX"}
_GROUPS = {**GROUP_SIDS, "everyone": "S-1-1-0", "authenticated users": "S-1-5-11"}
_NAMES = {sid: name.title() for name, sid in (_GROUPS | SERVICE_SIDS).items()}
_SYNCHRONIZE = 0x100000
_INHERITANCE = "*"

Rights = Mapping[str, tuple[int, int]]
"""The masks of the allowed and the denied rights of each account.

With ``only_access``, other entries are listed as ``*SID``, and inheritance as ``*``.
"""


def grants(access: Access, rights: Rights | None = None) -> list[dict[str, str]]:
    """Return the grants for ``lib/access.ps1``, except those that ``rights`` already cover."""
    return [
        {
            "name": name,
            "account": SERVICE_SIDS.get(builtin_name(name)) or _GROUPS.get(name.lower(), name),
            "rights": _ICACLS_RIGHTS[level],
            "mask": hex(_MASKS[level] | _SYNCHRONIZE),
        }
        for name, level in access.items()
        if not _has_level(rights or {}, name, level)
    ]


def access_steps(access: Access, rights: Rights, *, only: bool) -> dict[str, object]:
    """Return the params of ``Grant-Access``, whose ``grants`` are empty if nothing differs."""
    if not only:
        return {"grants": grants(access, rights), "only": False}
    return {"grants": grants(access) if _diff_exact("", access, rights) else [], "only": True}


def diff_access(path: str, access: Access, rights: Rights, *, only: bool) -> list[Change]:
    """Return the missing grants. Raise if a deny entry would override one.

    With ``only``, return every difference instead, since the whole ACL is replaced.
    """
    if only:
        return _diff_exact(path, access, rights)
    changes: list[Change] = []
    for name, level in access.items():
        _, denied = rights.get(name, (0, 0))
        if denied & _MASKS[level]:
            remedy = "remove that entry with icacls /remove:d"
            raise ModuleError(f"the ACL of {path} denies {name} {level} access: {remedy}")
        if not _has_level(rights, name, level):
            before = next((lower for lower in _MASKS if _has_level(rights, name, lower)), None)
            changes.append(Change.of(path, f"access of {name}", before=before, after=level))
    return changes


def _diff_exact(path: str, access: Access, rights: Rights) -> list[Change]:
    changes: list[Change] = []
    for name in dict.fromkeys([*access, *sorted(rights)]):
        allowed, denied = rights.get(name, (0, 0))
        levels = (level for level, mask in _MASKS.items() if allowed & ~_SYNCHRONIZE == mask)
        before = "denied" if denied else next(levels, "special" if allowed else None)
        if name == _INHERITANCE:
            changes.append(Change.of(path, "inherits access", before="True", after="False"))
        elif before != access.get(name):
            sid = name.removeprefix("*")
            attribute = f"access of {_NAMES.get(sid, sid)}"
            changes.append(Change.of(path, attribute, before=before, after=access.get(name)))
    return changes


def _has_level(rights: Rights, name: str, level: str) -> bool:
    allowed, _ = rights.get(name, (0, 0))
    return allowed & _MASKS[level] == _MASKS[level]
