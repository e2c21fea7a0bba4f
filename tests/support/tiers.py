"""A pytest plugin that selects tests by their ``tier`` markers. CONTRIBUTING.md has examples.

The most specific tier wins: that of the variant, the function, the file, then the folder.
Each test also gets a marker named after its tier, so ``--tier ci -m ci`` leaves out the quick ones.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

TIERS = ("quick", "ci", "full")  # each includes those before it
_FOLDERS = {"tests/unit/": "quick", "tests/e2e/debian13/": "full"}
_ELSEWHERE = "ci"
_MARKER_IN_SOURCE = re.compile(r"""mark\.tier\(\s*["'](\w+)""")


def _tier_of_folder(file: str) -> str:
    return next((tier for folder, tier in _FOLDERS.items() if file.startswith(folder)), _ELSEWHERE)


def _named_variants(marker: pytest.Mark) -> list[str | dict]:
    """Return the variants that a marker is limited to, each as an ID or as values of parameters."""
    return [*marker.args[1:], *([dict(marker.kwargs)] if marker.kwargs else [])]


def _is_variant(item: pytest.Item, variant: str | dict) -> bool:
    call = getattr(item, "callspec", None)
    if call is None:
        return False
    if isinstance(variant, dict):
        return variant.items() <= call.params.items()
    return variant == call.id


def _tier_of(item: pytest.Item) -> str:
    markers = list(item.iter_markers("tier"))  # the function's come before the file's
    has_unknown_tier = any(not marker.args or marker.args[0] not in TIERS for marker in markers)
    if has_unknown_tier or any(marker.name in TIERS for marker in item.iter_markers()):
        pytest.fail(
            f'{item.nodeid}: write pytest.mark.tier("NAME"), with one of {", ".join(TIERS)}',
            pytrace=False,
        )
    for marker in markers:
        if any(_is_variant(item, variant) for variant in _named_variants(marker)):
            return marker.args[0]
    general = (marker.args[0] for marker in markers if not _named_variants(marker))
    return next(general, _tier_of_folder(item.nodeid))


def _require_named_variants(items: list[pytest.Item]) -> None:
    """Fail if a marker names a variant that is not among the items of its function."""
    for marker in items[0].iter_markers("tier"):
        for variant in _named_variants(marker):
            if not any(_is_variant(item, variant) for item in items):
                function = items[0].nodeid.partition("[")[0]
                message = f"{function} has no variant {variant!r}: correct its tier marker"
                pytest.fail(message, pytrace=False)


class _Selection:
    def __init__(self, root: Path, highest: str, whole_files: set[Path]) -> None:
        self._root = root
        self._whole_files = whole_files
        self._wanted = TIERS[: TIERS.index(highest) + 1]

    def pytest_report_header(self) -> str:
        return f"tiers: {', '.join(self._wanted)} (see --tier)"

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Do not even import a file without a wanted test, which saves each worker seconds."""
        if not collection_path.match("test_*.py") or collection_path in self._whole_files:
            return None
        file = collection_path.relative_to(self._root).as_posix()
        marked = _MARKER_IN_SOURCE.findall(collection_path.read_text("utf-8"))
        return {_tier_of_folder(file), *marked}.isdisjoint(self._wanted) or None

    @pytest.hookimpl(wrapper=True)
    def pytest_pycollect_makeitem(self, collector: pytest.Collector):
        """Mark the variants of one function, before the command line has left any out."""
        items = yield
        if items and isinstance(items, list):
            for item in items:
                item.add_marker(_tier_of(item))
            # Only on request, since the variants depend on the platform and PREFLIGHT_TEST_INPUTS.
            if collector.config.getoption("strict_tiers"):
                _require_named_variants(items)
        return items

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]):
        wanted, others = [], []
        for item in items:
            in_tier = any(marker.name in self._wanted for marker in item.iter_markers())
            is_wanted = in_tier or item.path in self._whole_files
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
    parser.addoption(
        "--strict-tiers", action="store_true", help="fail if a tier marker names a missing variant"
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "tier(name, *ids, **params): when a test or a variant runs")
    for tier in TIERS:
        config.addinivalue_line("markers", f"{tier}: for -m only; follows from the tier marker")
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
