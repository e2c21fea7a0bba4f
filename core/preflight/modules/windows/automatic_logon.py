"""Logs an account in automatically when Windows starts (auto-login).

```yaml
- name: Auto-login for the kiosk account
  automatic_logon: {username: kiosk, password: "{{ vars.kiosk_password }}"}
```

The password is stored as an LSA secret, which only administrators can read. The task removes any
clear-text `DefaultPassword` from the registry. It also removes `AutoLogonCount`, which would limit
the number of automatic logins.

Before the task changes anything, it tests the password of an existing local account with one login,
and fails if the password is wrong or has expired. If a [user](user.md) task sets the password, put
that task first. A failed test counts towards the account's lockout limit. A dry run does not test
the password, and the task accepts any password for a domain account or a Microsoft account.
"""

from __future__ import annotations

import msgspec

from preflight.events import Change
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args
from preflight.module_support.base import Diff, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on
from preflight.module_support.elevation import (
    ALWAYS,
)
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.modules.windows.support.scripted import BATCHABLE_ON_WINDOWS, ScriptedModule

_WINLOGON = r"SOFTWARE\Microsoft\Windows NT\CurrentVersion\Winlogon"


class AutomaticLogonParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    username: str = ""
    """The account. It is required unless `enabled` is `false`."""
    password: Scalar = ""
    """The account's current password."""
    domain: str = "."
    """The account's domain, or `.` for a local account."""
    enabled: bool = True
    """`false` turns auto-login off and removes the stored password."""


class DesiredLogon(msgspec.Struct, frozen=True, kw_only=True):
    """The Winlogon values, where ``None`` removes one, and the LSA secret, if any."""

    values: dict[str, str | None]
    password: str = ""


class LogonState(msgspec.Struct, frozen=True, kw_only=True):
    """The Winlogon values with any password hidden, and how the LSA secret compares."""

    values: dict[str, str]
    has_secret: bool
    same_secret: bool


def bind_automatic_logon(args: Args) -> DesiredLogon:
    """Validate the params, without access to a target."""
    params = bind(args, AutomaticLogonParams)
    if not params.enabled:
        return DesiredLogon(
            values={"AutoAdminLogon": "0", "DefaultPassword": None, "AutoLogonCount": None}
        )
    if not params.username.strip():
        raise invalid("username is missing")
    password = as_text(params.password).rstrip("\r\n")  # as the user module sets it
    values = {
        "DefaultUserName": params.username,
        "DefaultDomainName": params.domain,
        # Windows turns the logon off if it finds no password at all, or when the count reaches 0.
        "DefaultPassword": None if password else "",
        "AutoLogonCount": None,
        "AutoAdminLogon": "1",
    }
    return DesiredLogon(values=values, password=password)


def _diff(desired: DesiredLogon, state: LogonState) -> Diff:
    changes: list[Change] = []
    values: list[object] = []
    for name, data in desired.values.items():
        if data != state.values.get(name):
            changes += changed(f"Winlogon [{name}]", state.values.get(name), data)
            values.append({"name": name, "data": data})
    steps: dict[str, object] = {"key": _WINLOGON, "values": values}
    if not state.same_secret:
        before = "another one" if state.has_secret else None
        after = "the given one" if desired.password else None
        changes += changed("LSA secret [DefaultPassword]", before, after)
        steps["secret"] = desired.password
    if name := desired.values.get("DefaultUserName"):
        domain = desired.values["DefaultDomainName"]
        steps["login"] = {"name": name, "domain": domain, "password": desired.password}
    return Diff(changes=changes, steps=steps)


_MODULE = ScriptedModule(
    "automatic_logon",
    bind=bind_automatic_logon,
    query=lambda logon: {"key": _WINLOGON, "names": list(logon.values), "password": logon.password},
    state=LogonState,
    diff=_diff,
    title=lambda _: "the automatic logon",
    resource=lambda _logon, _state: ("registry", "HKEY_LOCAL_MACHINE", *_WINLOGON.split("\\")),
)


def _effects(args: Args) -> Effects:
    return Effects(claims=claims_on(args, "the automatic logon", "", "username"))


BUILTIN = Builtin(
    AutomaticLogonParams,
    _MODULE,
    BATCHABLE_ON_WINDOWS,
    bind_automatic_logon,
    category="accounts",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"auto_logon": "{username: kiosk, password: PASSWORD}"},
)
