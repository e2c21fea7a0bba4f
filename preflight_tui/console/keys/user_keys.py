"""Load and validate the user's key bindings from ``keys.toml``."""

from __future__ import annotations

import tomllib
import unicodedata
from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from itertools import product
from typing import NamedTuple, cast

from textual.keys import Keys

from preflight.parsing.text_file import (
    decode,
    encoding_message,
    paste_error_hint,
    read_limited,
)
from preflight.system.paths import user_folder
from preflight_tui.console.keys.table import (
    DIALOG_CONTEXTS,
    HOME_CONTEXTS,
    TABLE,
    Key,
    bound,
    keys_of,
    names,
)

_KEY_NAMES = {key.value for key in Keys} | {name for key in TABLE for name in key.keys.split(",")}
_VIEWER = {"viewer", "dialog"}  # the log viewer's keys, which those of its output pane would shadow
_SELECTING = ("log.select", "nav.extend_up", "nav.extend_down")


class UserKeys(NamedTuple):
    """Key overrides by action ID, and warnings about invalid or conflicting ones.

    An action that lost a key to an override is included with its remaining keys.
    """

    keys: dict[str, str]
    problems: list[str]


def load_user_keys() -> UserKeys:
    """Load ``keys.toml``. A missing file means no overrides."""
    path = user_folder("XDG_CONFIG_HOME", ".config") / "keys.toml"
    text = ""
    try:
        text = decode(read_limited(path)).replace("\r\n", "\n").replace("\r", "\n")
        table = tomllib.loads(text)
    except FileNotFoundError:
        return UserKeys({}, [])
    except tomllib.TOMLDecodeError as exc:
        lines = enumerate(text.splitlines(), 1)
        causes = (
            f"line {number}: {hint}" for number, line in lines if (hint := paste_error_hint(line))
        )
        return UserKeys({}, [f"{path} is not used: {next(causes, exc)}"])
    except UnicodeDecodeError as exc:
        return UserKeys({}, [f"{path} is not used: it {encoding_message(exc)}"])
    except OSError as exc:
        return UserKeys({}, [f"{path} is not used: {exc}"])
    valid: dict[str, str] = {}
    problems: list[str] = []
    for name, keys in _flatten(table).items():
        problem = _binding_error(name, keys)
        if problem:
            problems.append(f"keys.toml: {problem}")
        else:
            valid[name] = str(keys)
    keys, conflicts = _resolve_conflicts(valid)
    return UserKeys(keys, problems + conflicts)


def _flatten(table: Mapping[str, object]) -> dict[str, object]:
    """Flatten nested tables into dotted IDs such as ``run.cancel``."""
    flat: dict[str, object] = {}
    for name, value in table.items():
        if isinstance(value, dict):
            inner = _flatten(cast("dict[str, object]", value))
            flat |= {f"{name}.{key}": keys for key, keys in inner.items()}
        else:
            flat[name] = value
    return flat


def _binding_error(name: str, keys: object) -> str:
    ids = [key.id for key in TABLE]
    if name not in ids:
        similar = get_close_matches(name, ids, 1)
        return f"unknown id {name}" + (f"; did you mean {similar[0]}?" if similar else "")
    if not isinstance(keys, str):
        return f"{name} must be a string, such as 'x' or 'ctrl+x'"
    unknown = next((key for key in keys.split(",") if not _is_key(key)), None)
    return "" if unknown is None else f"{name}: unknown key {unknown!r}"


def _is_key(name: str) -> bool:
    bare = name.removeprefix("ctrl+").removeprefix("alt+").removeprefix("shift+")
    if len(bare) == 1 or name in _KEY_NAMES or bare in _KEY_NAMES:
        return bool(bare.strip())
    try:
        return bool(unicodedata.lookup(bare.replace("_", " ")))
    except KeyError:
        return False


def _conflicts(overrides: Mapping[str, str]) -> Iterator[tuple[str, str, str, bool]]:
    """Yield each conflict as (key, new ID, old ID, whether the old binding works elsewhere).

    A pane's key shadows a global one only in that pane, but a global key must work in every pane.
    """
    contexts = {key.id: _contexts(key) for key in TABLE}
    in_run = set[str]().union(*contexts.values()) - {*HOME_CONTEXTS, *DIALOG_CONTEXTS}
    # Each group of contexts, after the one among them whose keys work in all the others.
    scopes = (("app", in_run), ("home", {*HOME_CONTEXTS, "list"}), ("", set(DIALOG_CONTEXTS)))
    for name, keys in overrides.items():
        for key, other in product(keys.split(","), TABLE):
            if other.id in overrides or key not in other.keys.split(","):
                continue
            if contexts[name] & _VIEWER and other.id in _SELECTING:
                yield key, name, other.id, False
                continue
            for everywhere, scope in scopes:
                new, old = contexts[name] & scope, contexts[other.id] & scope
                if new and old and (new & old or everywhere in new | old):
                    yield key, name, other.id, not new & old and everywhere in old
                    break


def _contexts(key: Key) -> set[str]:
    """Return where a key works. Those of the output work in all panes beside it, too."""
    return {"app" if context == "output" else context for context in bound(key)}


def _resolve_conflicts(overrides: dict[str, str]) -> UserKeys:
    """Remove overridden keys from their default actions and warn about each."""
    resolved, problems = dict(overrides), list[str]()
    for key, name, old, elsewhere in _conflicts(overrides):
        shown = names(key)[0]
        if elsewhere:
            problem = f"{shown} runs {name} in its pane, and {old} elsewhere"
        else:
            problem = f"{shown} now runs {name} instead of {old}"
            resolved[old] = ",".join(other for other in keys_of(old, resolved) if other != key)
        problems.append(f"keys.toml: {problem}")
    return UserKeys(resolved, problems)
