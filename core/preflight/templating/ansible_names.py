"""Ansible's own variables: those that templates can read here, and what to write for the others.

They are not among a target's variables. A template falls back on them when no variable has the
name, so the user's own variables win, and ``vars`` as a whole does not list them.

Text between backticks in a hint is valid as it stands, which the tests check.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple, cast

from preflight.parsing.suggest import did_you_mean
from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import LOOP_NAMES, TargetNames

PREFIX = "ansible_"
ALL_FACTS = "ansible_facts"
MANAGED = "ansible_managed"
MANAGED_TEXT = "Ansible managed"


class Name(NamedTuple):
    """A variable that Ansible defines. ``meaning`` is its row in the manual.

    ``of_host`` computes it from the inventory, and returns ``None`` where Ansible leaves it
    undefined. Without it, the name is a fact. ``hint`` says what to do where it has no value.
    """

    meaning: str
    of_host: Callable[[TargetNames], object] | None = None
    hint: str = ""


def _managed(_: TargetNames) -> str:
    return MANAGED_TEXT


def _name(target: TargetNames) -> object:
    return target["name"]


def _short_name(target: TargetNames) -> str:
    name = str(target["name"])
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return name.partition(".")[0]
    return name


def _group_names(target: TargetNames) -> list[str]:
    return sorted(set(cast("list[str]", target["groups"])) - {"all"}) or ["ungrouped"]


def _address(target: TargetNames) -> object:
    has_default = (target["transport"], target["address"]) == ("local", "localhost")
    return target["name"] if has_default else target["address"]


def _user(target: TargetNames) -> str | None:
    return target.username or None


def _port(target: TargetNames) -> object:
    return target["port"] if target.has_port or target["transport"] == "winrm" else None


NAMES = {
    MANAGED: Name(f"the string `{MANAGED_TEXT}`", _managed),
    "inventory_hostname": Name("the target's name", _name),
    "inventory_hostname_short": Name("the target's name up to its first dot", _short_name),
    "group_names": Name("the target's groups in alphabetical order, or `ungrouped`", _group_names),
    "ansible_host": Name("the target's address", _address),
    "ansible_user": Name(
        "the inventory's `username`; as in Ansible, undefined if the inventory has none",
        _user,
        "set the target's 'username' in the inventory",
    ),
    "ansible_port": Name(
        "the inventory's `port`; as in Ansible, undefined for SSH if the inventory has none",
        _port,
        "set the target's 'port' in the inventory, or write `target.port`",
    ),
    "ansible_system": Name("`Linux`, `Darwin` or `Win32NT`", hint="write `facts.os.family`"),
    "ansible_os_family": Name(
        "such as `Debian`, `RedHat` or `Windows`",
        hint="write `facts.os.family` or `facts.os.package_manager`",
    ),
    "ansible_distribution": Name(
        "such as `Ubuntu` or `Microsoft Windows 11 Pro`; Raspberry Pi OS is `Debian`",
        hint="write `facts.os.name`",
    ),
    "ansible_distribution_version": Name(
        "such as `12.11`, `24.04` or `10.0.22631.0`", hint="write `facts.os.version`"
    ),
    "ansible_distribution_major_version": Name(
        "such as `12`, as a string", hint="write `facts.os.version | split('.') | first`"
    ),
    "ansible_distribution_release": Name(
        "such as `bookworm`; undefined on Windows", hint="write `facts.os.codename`"
    ),
    "ansible_lsb": Name(
        "`id`, `description`, `release`, `major_release` and `codename`, as `lsb_release` or "
        "`/etc/lsb-release` has them; undefined on Windows",
        hint="write `facts.os.name` or `facts.os.codename`",
    ),
    "ansible_architecture": Name(
        "such as `x86_64`, `aarch64` or `armv7l`; on Windows such as `64-bit`",
        hint="write `facts.os.arch`",
    ),
    "ansible_hostname": Name(
        "the machine's own name up to its first dot", hint="write `facts.hostname`"
    ),
    "ansible_nodename": Name("the machine's whole name", hint="write `facts.hostname`"),
    "ansible_fqdn": Name(
        "the machine's name with its domain, as the machine resolves it",
        hint="write `facts.hostname`",
    ),
    "ansible_default_ipv4": Name(
        "`address`, `interface`, `gateway`, `netmask`, `prefix`, `network`, `broadcast`, "
        "`macaddress`, `mtu`, `type` and `alias` of the default route; empty without such a route, "
        "and undefined on Windows",
        hint="write `target.address`, or choose from `facts.network`",
    ),
    "ansible_memtotal_mb": Name(
        "the memory in MiB; only on Linux", hint="write `facts.memory.total_gb`, which is in GiB"
    ),
    "ansible_processor_count": Name(
        "the number of sockets, but of cores on a Raspberry Pi; only on Linux",
        hint="write `facts.cpus`, which counts logical processors",
    ),
    "ansible_processor_vcpus": Name(
        "the number of logical processors; only on Linux", hint="write `facts.cpus`"
    ),
    "ansible_user_id": Name(
        "the account that logs in; undefined on Windows",
        hint="for the account that logs in, write env.USER, or on Windows env.USERNAME",
    ),
    "ansible_user_dir": Name(
        "the login account's home directory; only on Linux",
        hint="for the account that logs in, write `env.HOME`, or on Windows env.USERPROFILE",
    ),
}
"""The names that work here. The manual's table is generated from them."""

ANY_NAME = lazy_pattern("|".join([ALL_FACTS, *NAMES]))
FACTS = tuple(name.removeprefix(PREFIX) for name, entry in NAMES.items() if not entry.of_host)
"""The keys of ``ansible_facts``."""

_CUSTOM_FACT = "define a custom fact under 'facts' in preflight.yml"
_OTHERS = {
    "ansible_all_ipv4_addresses ansible_all_ipv6_addresses ansible_default_ipv6 "
    "ansible_interfaces ansible_ip_addresses": "choose from `facts.network`",
    "ansible_check_mode": "remove it: a dry run skips commands, unless they are read_only",
    "ansible_connection": "write `target.transport`",
    "ansible_date_time": (
        "leave it out, since a time in a file is a change in every run, and a date one every day; "
        "to keep it, give the playbook a read_only task that runs date +%F with register: today, "
        'and the variable ansible_date_time: {date: "{{ today.stdout }}"}'
    ),
    "ansible_domain": "write `ansible_fqdn.split('.')[1:] | join('.')`",
    "ansible_env": "write `env`, as in `env.HOME`",
    "ansible_kernel": f"{_CUSTOM_FACT}, such as kernel: uname -r",
    "ansible_local": _CUSTOM_FACT,
    "ansible_machine": "write `ansible_architecture`",
    "ansible_memfree_mb": "write `facts.memory.available_gb`, which is in GiB",
    "ansible_mounts": "choose from `facts.disks`",
    "ansible_pkg_mgr": "write `facts.os.package_manager`",
    "ansible_processor": f"{_CUSTOM_FACT}, such as cpu: grep -m1 'model name' /proc/cpuinfo",
    "ansible_processor_nproc": "write `facts.cpus`",
    "ansible_product_name": "write `facts.machine.model`",
    "ansible_product_serial": "write `facts.machine.serial`",
    "ansible_service_mgr": "write `facts.os.init`",
    "ansible_ssh_host": "write `ansible_host`",
    "ansible_ssh_port": "write `target.port`",
    "ansible_ssh_user": "write ansible_user",
    "ansible_system_vendor": "write `facts.machine.vendor`",
    "ansible_virtualization_type": f"{_CUSTOM_FACT}, such as virtual: systemd-detect-virt",
    "ansible_play_hosts play_hosts": (
        "write `groups['all']` or another group, which also lists the hosts that are not selected"
    ),
    "inventory_dir playbook_dir role_path": (
        "write a relative path, which is looked up next to the action or playbook"
    ),
    "omit": "write `none`: an optional param that is none counts as left out",
}
HINTS = {name: hint for names, hint in _OTHERS.items() for name in names.split()}
"""What to write for the common names that do not work here."""

# Ansible has these too, so they are no typos, however much they resemble one of NAMES.
_RARE_NAMES = lazy_pattern(
    r"ansible_(architecture2|apparmor|cmdline|devices|dns|fips|kernel_version|lvm|machine_id"
    r"|memory_mb|netbios_name|os_name|proc_cmdline|selinux|swap(free|total)_mb|uptime_seconds"
    r"|version|hostnqn|user_(gecos|gid|shell|sid|uid)|processor_(cores|threads_per_core)"
    r"|distribution_(minor_version|file_\w+)|system_(capabilities\w*|description)"
    r"|(bios|board|chassis|effective|os_install|os_product|play|product|python|real|ssh_host_key"
    r"|userspace|virtualization|windows)_\w+|python|become(_user|_method)?|password)"
)

_SETTINGS = lazy_pattern(
    r"ansible_(check_mode|connection|version|password|become\w*|play_\w+|python_interpreter"
    r"|ssh_(host|port|user|host_key_checking))"
)
_INTERFACE = lazy_pattern(r"ansible_(lo|(eth|wlan|br|bond|docker|tun|wg)\d\w*|(en|wl)[opsx]?\d\w*)")

CREDENTIALS = frozenset(
    f"{PREFIX}{name}"
    for name in (
        *("password", "ssh_pass", "ssh_password", "paramiko_pass", "paramiko_password"),
        *("winrm_pass", "winrm_password", "psrp_password", "psrp_certificate_key_password"),
        *("private_key", "private_key_passphrase", "ssh_private_key", "ssh_private_key_passphrase"),
        *("become_pass", "become_password", "sudo_pass", "su_pass", "runas_pass", "doas_pass"),
    )
)
"""The variables from which Ansible's connection and become plugins take a password or a key."""

_MENTION = lazy_pattern(
    r"""\bansible_(?:facts(?:\.get\(\s*['"]|\.|\[\s*['"])(\w+)\b(?!['"]\s*[~+])|(\w*))"""
)


def has_own_hint(path: Sequence[str]) -> bool:
    """Return whether ``path`` starts with a name that Ansible defines, and so is no typo."""
    name = PREFIX + path[1] if path[0] == ALL_FACTS and len(path) > 1 else path[0]
    return name in HINTS or name in NAMES or bool(_RARE_NAMES.fullmatch(name))


def is_fact(name: str) -> bool:
    """Return whether Ansible would gather ``name`` from a machine."""
    if name in NAMES:
        return not NAMES[name].of_host
    is_known = name == ALL_FACTS or has_own_hint([name]) or bool(_INTERFACE.fullmatch(name))
    return is_known and name.startswith(PREFIX) and not _SETTINGS.fullmatch(name)


def hint_for(path: Sequence[str]) -> str:
    """Return the end of an error about the undefined variable at ``path``, if it is Ansible's."""
    name = path[0]
    if name in LOOP_NAMES:
        renamed = ", unless loop_var renames it" if name == "item" else ""
        return (
            f": a loop's {name} only exists in a task with for_each{renamed}, "
            "and not in the task's name or in vars"
        )
    if name == ALL_FACTS and len(path) > 1:
        name = PREFIX + path[1]
        if path[1] not in FACTS and name not in HINTS:
            guess = "" if has_own_hint(path) else did_you_mean(path[1], FACTS)
            return guess or f": {_CUSTOM_FACT}"
    if hint := NAMES[name].hint if name in NAMES else HINTS.get(name):
        return f": {hint}"
    if name in NAMES or not name.startswith(PREFIX):
        return ""
    similar = did_you_mean(name.removeprefix(PREFIX), [key.removeprefix(PREFIX) for key in NAMES])
    if similar and not has_own_hint(path):
        return did_you_mean(name, NAMES)
    return f": add it to vars, or {_CUSTOM_FACT}"


def of_host(target: TargetNames) -> dict[str, object]:
    """Return the names that the inventory defines for a target."""
    values = {name: entry.of_host(target) for name, entry in NAMES.items() if entry.of_host}
    return {name: value for name, value in values.items() if value is not None}


def outline(target: TargetNames) -> dict[str, object]:
    """Return the names that a target may have, with ``None`` for the value of each fact."""
    facts = dict.fromkeys(PREFIX + fact for fact in FACTS)
    return {**of_host(target), **facts, ALL_FACTS: dict.fromkeys(FACTS)}


def mentioned_facts(text: str, variables: Mapping[str, object]) -> set[str]:
    """Return the facts that a template may read, unless ``variables`` hide them."""
    mentions = _mentions(text) if PREFIX in text else ()
    return {fact for variable, fact in mentions if variable not in variables}


@lru_cache(maxsize=256)
def _mentions(text: str) -> frozenset[tuple[str, str]]:
    """Return each fact in a text, after the variable through which it is read."""
    found: set[tuple[str, str]] = set()
    for key, suffix in _MENTION.findall(text):
        if key in ("get", "items", "keys", "values") or suffix == "facts":
            found.update((ALL_FACTS, fact) for fact in FACTS)
        elif key in FACTS:
            found.add((ALL_FACTS, key))
        elif suffix in FACTS:
            found.add((PREFIX + suffix, suffix))
        elif not key and not suffix:  # a computed name, as in vars['ansible_' ~ name]
            found.update((PREFIX + fact, fact) for fact in FACTS)
    return frozenset(found)
