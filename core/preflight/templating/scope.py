"""The names available to a template, and helpers that do not need Jinja."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import NamedTuple

import msgspec

from preflight.errors import PreflightError, Reason
from preflight.parsing.nested import as_dict, as_list
from preflight.templating.inputs import Inputs
from preflight.templating.inventory import Inventory
from preflight.templating.tags import is_template

HEADER = "#jinja2:"
"""The prefix of a first line that sets syntax options for a template file."""

REFERENCE = "secret:"
"""The prefix of a string that stands for a secret's value."""

WITH_TAGS = "{##}{{ '' }}"
"""The prefix of a role's variable that has the syntax of a template file. It renders as nothing."""

UNKNOWN = "{{ ? }}"
"""Stands for a value that only a run knows. To ``has_template`` it is still a template."""

SHARED_NAMES = ("env", "facts", "target")
"""The built-in maps whose names a variable may have too: see ``own_names.py``."""

LOOP_NAMES = ("item", "index")
"""The names that are built in inside a loop, and ordinary variables elsewhere."""

SECRET_NAME = re.compile(r"[\w.-]+")
"""Always treated as a secret's name. Other text is a name only if that secret exists."""


FindSecret = Callable[[str], str | bytes | None]
"""Decrypts a secret by name. Returns bytes for binary data, and ``None`` for a non-name."""


def refuse_secret(name: str) -> str | None:
    """Refuse to decrypt: the :data:`FindSecret` for validation and display."""
    if not SECRET_NAME.fullmatch(name):
        return None
    raise template_error(f"the secret {name!r} is only decrypted during a run")


class TargetNames(dict[str, object]):
    """The names below ``target.``. The attributes hold what else Ansible's names need."""

    username = ""
    has_port = False  # the inventory sets it
    inventory: Inventory | None = None  # for groups and hostvars


class RoleNames(NamedTuple):
    """The names ``defined`` by the enclosing roles, and those with the role's ``own`` value."""

    own: frozenset[str]
    defined: frozenset[str]


class Scope(msgspec.Struct, frozen=True, kw_only=True):
    """The names available to a template.

    Only ``vars`` may contain templates. ``facts``, ``env``, ``target`` and ``item`` (the loop
    variables) are plain data. Inside an action, ``inputs`` shadow the variables of the calling
    scope, ``outer``. Registered ``results`` are plain data too, and shadow both.
    In an action with a ``role``, ``vars`` includes the role's variables.
    With ``in_roles``, template files render as in Ansible, and a template also finds the
    ``shared`` names in ``vars``, which only other roles define.
    ``on_derived`` receives the input and output of filters that could disguise a secret.
    ``add_secret`` masks a value that a plugin has obtained, and what such filters make of it.
    With ``keeps_tags``, the block tags in variables stay text. With ``only_builtins``, no variable
    wins over a built-in name.
    """

    vars: dict[str, object] = {}
    facts: dict[str, object] = {}
    ansible_facts: dict[str, object] = {}  # those that were gathered, without "ansible_"
    failed_facts: dict[str, str] = {}  # why each of these custom facts is null
    env: dict[str, object] = {}
    target: dict[str, object] = {}
    item: dict[str, object] = {}
    results: dict[str, object] = {}
    secret: FindSecret = refuse_secret
    on_derived: Callable[[object, object], None] = lambda _source, _result: None
    add_secret: Callable[[str], None] | None = None
    inputs: Inputs = Inputs()
    outer: Scope | None = None
    role: RoleNames | None = None
    in_roles: bool = False
    shared: frozenset[str] = frozenset()
    keeps_tags: bool = False
    only_builtins: bool = False

    @property
    def root(self) -> Scope:
        """The scope outside all actions."""
        return self.outer.root if self.outer else self

    def tracking_secrets(self, decrypted: dict[str, None]) -> Scope:
        """Return a copy that records the name of each secret it decrypts in ``decrypted``."""

        def find(name: str) -> str | bytes | None:
            value = self.secret(name)
            if value is not None:
                decrypted[name] = None
            return value

        outer = self.outer.tracking_secrets(decrypted) if self.outer else None
        return msgspec.structs.replace(self, secret=find, outer=outer)


def has_template(value: object) -> bool:
    """Return whether ``value`` contains a placeholder, a tag or a secret reference at any depth."""
    if isinstance(value, str):
        return is_template(value) or value.startswith(REFERENCE)
    return any(map(has_template, as_dict(value).values() or as_list(value)))


def has_file_syntax(text: str) -> bool:
    """Return whether the text of a template file has anything to render."""
    return "{{" in text or "{%" in text or "{#" in text or text.startswith(HEADER)


def template_error(message: str) -> PreflightError:
    return PreflightError(Reason.TEMPLATE_ERROR, message)


def secret_hint(name: str) -> str:
    """Return the end of an error about an undefined variable such as ``secret.db``, or ""."""
    root, *keys = name.split(".")
    return f": write secret('{keys[0]}') for that secret" if root == "secret" and keys else ""
