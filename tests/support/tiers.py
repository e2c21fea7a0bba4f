"""A pytest plugin that selects tests by the tiers in ``tests/tiers.toml``.

Each test also gets its tier as a marker, so ``--tier ci -m ci`` leaves out the quick ones.
"""

from __future__ import annotations

import os
import tomllib
from pathlib import Path, PurePosixPath

import pytest

TIERS = ("quick", "ci", "full")  # each includes those before it
LIST = "tests/tiers.toml"
_UNLISTED = "ci"


class Tiers:
    """The list of tiers. The most specific entry wins: variant, function, file, folder."""

    def __init__(self, root: Path) -> None:
        try:
            self.entries = tomllib.loads((root / LIST).read_text("utf-8"))
        except tomllib.TOMLDecodeError as exc:
            raise pytest.UsageError(f"{LIST}: {exc}") from None
        for path, entry in self.entries.items():
            if not entry.keys() <= {"tier", *TIERS} or entry.get("tier", _UNLISTED) not in TIERS:
                raise pytest.UsageError(f"{LIST}: {path}: the tiers are {', '.join(TIERS)}")

    def names_in(self, path: str) -> list[str]:
        """Return the tests that the entry of a file names."""
        return [name for tier in TIERS for name in self.entries[path].get(tier, ())]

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
    def __init__(self, root: Path, highest: str, whole_files: set[Path]) -> None:
        self._root = root
        self._whole_files = whole_files
        self._tiers = Tiers(root)
        self._wanted = TIERS[: TIERS.index(highest) + 1]

    def pytest_report_header(self) -> str:
        return f"tiers: {', '.join(self._wanted)} (see --tier)"

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Do not even import a file without a wanted test, which saves each worker seconds."""
        if not collection_path.match("test_*.py") or collection_path in self._whole_files:
            return None
        file = collection_path.relative_to(self._root).as_posix()
        return self._tiers.in_file(file).isdisjoint(self._wanted) or None

    @pytest.hookimpl(tryfirst=True)  # before -m reads the markers
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]):
        wanted, others = [], []
        for item in items:
            tier = self._tiers.of_test(item.nodeid.partition("::")[0], item.name)
            item.add_marker(tier)
            is_wanted = tier in self._wanted or item.path in self._whole_files
            (wanted if is_wanted else others).append(item)
        config.hook.pytest_deselected(items=others)
        items[:] = wanted


def pytest_addoption(parser: pytest.Parser) -> None:
    default = "default: quick; for a folder, ci; for a file, -k, -m or --lf, full"
    parser.addoption(
        "--tier", choices=TIERS, help=f"run this tier and the cheaper ones ({default})"
    )
    parser.addoption(
        "--run-slow", action="store_const", dest="tier", const="full", help="same as --tier full"
    )


def pytest_configure(config: pytest.Config) -> None:
    for tier in TIERS:
        config.addinivalue_line("markers", f"{tier}: set by {LIST}")
    highest = config.getoption("tier")
    named = {config.invocation_params.dir / arg.partition("::")[0] for arg in config.args}
    whole_files = set() if highest else {Path(os.path.abspath(path)) for path in named}
    selection = _Selection(config.rootpath, highest or _default_tier(config), whole_files)
    config.pluginmanager.register(selection)


def _default_tier(config: pytest.Config) -> str:
    """No tier hides a test that the command line picks out."""
    if any(config.getoption(name, None) for name in ("keyword", "markexpr", "lf")):
        return "full"
    return "quick" if config.args_source is config.ArgsSource.TESTPATHS else "ci"
