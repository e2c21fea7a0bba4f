"""A pytest plugin that selects tests by their tier. CONTRIBUTING.md has examples.

A test's tier follows from its folder. The markers ``full_for`` and ``full_except`` move some
variants of a function to the tier ``full``, but never a whole function or file.
Each test also gets a marker named after its tier, so ``--tier ci -m ci`` leaves out the quick ones.

A commit's slice is the tests of the tier ``full`` in the files that the commit's hash draws. The
hash also shuffles them, and each worker runs them until it has used up the slice's time.
"""

from __future__ import annotations

import hashlib
import os
from functools import cache
from pathlib import Path
from typing import NoReturn

import pytest

TIERS = ("quick", "ci", "full")  # each includes those before it
STATIC = "static"  # the linters, which are in no tier, and run only if the command line names them
FILES_PER_DRAW = 20  # a slice draws one file in so many, which is more than it has time for
SLICE_SECONDS = 90  # for each worker
_NOT_IN_SLICES = "tests/e2e/vm/"  # only .ci/full builds QEMU's image
_VARIANT_MARKERS = {
    "full_for": "these variants are in the tier full",
    "full_except": "all other variants are in the tier full",
}


@cache
def _tier_of_path(path: Path, root: Path) -> str:
    parts = Path(os.path.relpath(path, root)).parts
    if parts[:2] == ("tests", "static"):
        return STATIC
    if "full" in parts:
        return "full"
    if parts[:2] == ("tests", "unit") and "ci" not in parts:
        return "quick"
    return "ci"


def _named_variants(marker: pytest.Mark) -> list[str | dict]:
    """Return the variants that a marker names, each as an ID or as values of parameters."""
    return [*marker.args, *([dict(marker.kwargs)] if marker.kwargs else [])]


def _is_variant(item: pytest.Item, variant: str | dict) -> bool:
    if isinstance(variant, dict):
        return variant.items() <= item.callspec.params.items()
    return variant == item.callspec.id


def _is_named_by(item: pytest.Item, name: str) -> bool:
    variants = (each for marker in item.iter_markers(name) for each in _named_variants(marker))
    return any(_is_variant(item, variant) for variant in variants)


def _tier_of(item: pytest.Item) -> str:
    if _is_named_by(item, "full_for"):
        return "full"
    if item.get_closest_marker("full_except") and not _is_named_by(item, "full_except"):
        return "full"
    return _tier_of_path(item.path, item.config.rootpath)


def _refuse(item: pytest.Item, problem: str) -> NoReturn:
    pytest.fail(f"{item.nodeid.partition('[')[0]}: {problem}", pytrace=False)


def _refuse_markers_of_whole_tests(item: pytest.Item) -> None:
    for node, marker in item.iter_markers_with_node():
        if marker.name in _VARIANT_MARKERS:
            is_for_variants = node is item and hasattr(item, "callspec") and _named_variants(marker)
            if not is_for_variants:
                _refuse(item, f"{marker.name} must name variants of one function: move the test")
        elif marker.name in (*TIERS, STATIC):
            _refuse(item, "a test's tier follows from its folder: move the test")


def _check_variant_markers(items: list[pytest.Item]) -> None:
    """Fail if the markers of a function name a missing variant, or leave none outside ``full``."""
    markers = [marker for marker in items[0].iter_markers() if marker.name in _VARIANT_MARKERS]
    for marker in markers:
        for variant in _named_variants(marker):
            if not any(_is_variant(item, variant) for item in items):
                _refuse(items[0], f"it has no variant {variant!r}: correct {marker.name}")
    if markers and all(_tier_of(item) == "full" for item in items):
        _refuse(items[0], "all variants are in the tier full: use a folder named full instead")


def _draw(commit: str, name: str) -> int:
    """Return a random number that depends only on the commit and the name of a file or test."""
    return int.from_bytes(hashlib.sha256(f"{commit} {name}".encode()).digest())


def is_in_slice(commit: str, file: str) -> bool:
    """Return whether the commit draws a file, whose path is relative to the checkout."""
    return _draw(commit, file) % FILES_PER_DRAW == 0 and not file.startswith(_NOT_IN_SLICES)


class _Selection:
    def __init__(self, config: pytest.Config) -> None:
        self._root = config.rootpath
        self._commit: str | None = config.getoption("slice")
        self._slice: set[pytest.Item] = set()
        self._slice_seconds_left = SLICE_SECONDS
        self._named: list[Path] = []  # every test in these files and folders runs
        highest = config.getoption("tier")
        if not highest and not self._commit:
            highest = _default_tier(config)
            for argument in config.args:
                name = argument.partition("::")[0]
                path = Path(os.path.abspath(config.invocation_params.dir / name))
                if path.is_file() or _tier_of_path(path, self._root) == "full":
                    self._named.append(path)
        self._tiers = TIERS[: TIERS.index(highest) + 1] if highest else ()

    def pytest_report_header(self) -> str:
        named = ", and all tests of the named files" if self._named else ""
        return f"tiers: {', '.join(self._tiers) or 'none'}{named} (see --tier)"

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._commit:
            terminalreporter.line(
                "This run has a slice of the tier full. "
                f"To run only the slice: uv run pytest --slice {self._commit}"
            )

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Do not even import a file without a wanted test, which saves each worker seconds."""
        tier = _tier_of_path(collection_path, self._root)
        if tier == STATIC:
            return collection_path.is_dir() or None  # pytest does not ask about a named folder
        if not collection_path.match("test_*.py") or self._is_drawn(collection_path):
            return None
        return not (tier in self._tiers or self._is_named(collection_path)) or None

    @pytest.hookimpl(wrapper=True)
    def pytest_pycollect_makeitem(self, collector: pytest.Collector):
        """Mark the variants of one function, before the command line has left any out."""
        items = yield
        if items and isinstance(items, list):
            for item in items:
                _refuse_markers_of_whole_tests(item)
                item.add_marker(_tier_of(item))
            # Only on request, since the variants depend on the platform and PREFLIGHT_TEST_INPUTS.
            if collector.config.getoption("strict_tiers"):
                _check_variant_markers(items)
        return items

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]):
        wanted, others = [], []
        for item in items:
            if _tier_of(item) in (*self._tiers, STATIC) or self._is_named(item.path):
                wanted.append(item)
            elif _tier_of(item) == "full" and self._is_drawn(item.path):
                self._slice.add(item)
            else:
                others.append(item)
        config.hook.pytest_deselected(items=others)
        # The slice comes first, so that a long test in it cannot delay the end of the run.
        items[:] = [*sorted(self._slice, key=self._place_in_slice), *wanted]

    @pytest.hookimpl(tryfirst=True)  # before the test's fixtures
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        if item in self._slice and self._slice_seconds_left <= 0:
            pytest.skip("the slice of the tier full has used up its time")

    @pytest.hookimpl(tryfirst=True)  # pytest's own hook ends the chain
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo) -> None:
        if item in self._slice:
            self._slice_seconds_left -= call.duration

    def _is_named(self, file: Path) -> bool:
        return any(path in (file, file.parent) for path in self._named)

    def _is_drawn(self, file: Path) -> bool:
        name = Path(os.path.relpath(file, self._root)).as_posix()
        return self._commit is not None and is_in_slice(self._commit, name)

    def _place_in_slice(self, item: pytest.Item) -> tuple[int, int]:
        """Shuffle the tests, but keep those of a file together, because they share fixtures."""
        return _draw(self._commit, item.nodeid.partition("::")[0]), _draw(self._commit, item.nodeid)


def commit_hash(text: str) -> str:
    """Check the value of ``--slice``. argparse reports a ValueError under this function's name."""
    int(text, 16)
    return text[:7]  # so that Git's abbreviation chooses the same slice


def pytest_addoption(parser: pytest.Parser) -> None:
    default = "default: quick; for a folder, ci; for a file, -k, -m or --lf, full"
    parser.addoption(
        "--tier", choices=TIERS, help=f"run this tier and the cheaper ones ({default})"
    )
    parser.addoption(
        "--run-slow", action="store_const", dest="tier", const="full", help="same as --tier full"
    )
    parser.addoption(
        "--slice",
        type=commit_hash,
        metavar="COMMIT",
        help="run the slice of the tier full that this hash chooses, alone or with --tier",
    )
    parser.addoption(
        "--strict-tiers",
        action="store_true",
        help="fail if a marker names a missing variant, or moves all variants to the tier full",
    )


def pytest_configure(config: pytest.Config) -> None:
    for name, meaning in _VARIANT_MARKERS.items():
        config.addinivalue_line("markers", f"{name}(*ids, **params): {meaning}")
    for tier in (*TIERS, STATIC):
        config.addinivalue_line("markers", f"{tier}: for -m only; follows from the folder")
    config.pluginmanager.register(_Selection(config))


def _default_tier(config: pytest.Config) -> str:
    """No tier hides a test that the command line picks out."""
    if any(config.getoption(name, None) for name in ("keyword", "markexpr", "lf")):
        return "full"
    return "quick" if config.args_source is config.ArgsSource.TESTPATHS else "ci"
