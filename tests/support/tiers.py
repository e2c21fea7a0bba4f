"""A pytest plugin that selects tests by the tiers in ``tests/tiers.toml``.

Each test also gets its tier as a marker, so ``--tier ci -m ci`` leaves out the quick ones.
"""

from __future__ import annotations

import tomllib
from pathlib import Path, PurePosixPath

import pytest

TIERS = ("quick", "ci", "full")  # each includes those before it
LIST = "tests/tiers.toml"
_UNLISTED = "ci"


class Tiers:
    """The list of tiers. The most specific entry wins: variant, function, file, folder."""

    def __init__(self, root: Path) -> None:
        self.entries = tomllib.loads((root / LIST).read_text("utf-8"))

    def of_file(self, file: str) -> str:
        """Return the tier of those tests in a file that the list does not name."""
        for path in (file, *map(str, PurePosixPath(file).parents)):
            if tier := self.entries.get(path, {}).get("tier"):
                return tier
        return _UNLISTED

    def of_test(self, file: str, name: str) -> str:
        entry = self.entries.get(file, {})
        for listed in (name, name.partition("[")[0]):
            for tier in TIERS:
                if listed in entry.get(tier, ()):
                    return tier
        return self.of_file(file)

    def in_file(self, file: str) -> set[str]:
        """Return the tiers that the tests of a file may have."""
        return {self.of_file(file), *self.entries.get(file, {}).keys() & TIERS}


class _Selection:
    def __init__(self, root: Path, highest: str) -> None:
        self._root = root
        self._tiers = Tiers(root)
        self._wanted = TIERS[: TIERS.index(highest) + 1]

    def pytest_report_header(self) -> str:
        return f"tiers: {', '.join(self._wanted)}"

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Do not even import a file without a wanted test, which saves each worker seconds."""
        if not collection_path.match("test_*.py"):
            return None
        file = collection_path.relative_to(self._root).as_posix()
        return self._tiers.in_file(file).isdisjoint(self._wanted) or None

    @pytest.hookimpl(tryfirst=True)  # before -m reads the markers
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]):
        wanted, others = [], []
        for item in items:
            tier = self._tiers.of_test(item.nodeid.partition("::")[0], item.name)
            item.add_marker(tier)
            (wanted if tier in self._wanted else others).append(item)
        config.hook.pytest_deselected(items=others)
        items[:] = wanted


def pytest_addoption(parser: pytest.Parser) -> None:
    default = "default: quick; for a folder, ci; for a file, full"
    parser.addoption("--tier", choices=TIERS, help=f"the highest tier to run ({default})")
    parser.addoption(
        "--run-slow", action="store_const", dest="tier", const="full", help="same as --tier full"
    )


def pytest_configure(config: pytest.Config) -> None:
    for tier in TIERS:
        config.addinivalue_line("markers", f"{tier}: set by {LIST}")
    highest = config.getoption("tier") or _default_tier(config)
    config.pluginmanager.register(_Selection(config.rootpath, highest))


def _default_tier(config: pytest.Config) -> str:
    if config.args_source is not config.ArgsSource.ARGS:
        return "quick"
    names_file = any(arg.partition("::")[0].endswith(".py") for arg in config.args)
    return "full" if names_file else "ci"
