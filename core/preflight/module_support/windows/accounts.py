"""The SIDs of built-in accounts and groups, whose names depend on the system language."""

SERVICE_SIDS = {"system": "S-1-5-18", "localservice": "S-1-5-19", "networkservice": "S-1-5-20"}
GROUP_SIDS = {
    "administrators": "S-1-5-32-544",
    "users": "S-1-5-32-545",
    "guests": "S-1-5-32-546",
    "power users": "S-1-5-32-547",
    "backup operators": "S-1-5-32-551",
    "remote desktop users": "S-1-5-32-555",
    "network configuration operators": "S-1-5-32-556",
    "performance monitor users": "S-1-5-32-558",
    "performance log users": "S-1-5-32-559",
    "distributed com users": "S-1-5-32-562",
    "event log readers": "S-1-5-32-573",
    "hyper-v administrators": "S-1-5-32-578",
    "remote management users": "S-1-5-32-580",
}
SYSTEM_SID = SERVICE_SIDS["system"]
USERS_SID = GROUP_SIDS["users"]


def builtin_name(account: str) -> str:
    """Return an account's name in the spelling of ``SERVICE_SIDS``."""
    name = account.lower().replace(" ", "")
    return name.removeprefix("ntauthority\\").removeprefix("builtin\\")


def group_identity(name: str) -> str:
    """Return the SID for the English name of a built-in group, and any other name unchanged."""
    return GROUP_SIDS.get(name.lower(), name)
