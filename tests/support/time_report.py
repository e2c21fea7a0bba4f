"""A pytest plugin that ends a run with the time of each folder. It fails nothing."""

from __future__ import annotations

from collections import Counter

import pytest

_DEPTH = 4  # as in tests/unit/preflight/run


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    seconds: Counter[str] = Counter()
    tests: Counter[str] = Counter()
    for reports in terminalreporter.stats.values():
        for report in (each for each in reports if isinstance(each, pytest.TestReport)):
            folder = "/".join(report.nodeid.partition("::")[0].split("/")[:-1][:_DEPTH])
            seconds[folder] += report.duration
            tests[folder] += report.when == "setup"
    if len(seconds) < 2:
        return
    terminalreporter.section("time for each folder, summed over the workers")
    for folder, total in seconds.most_common():
        terminalreporter.line(f"{total:7.1f}s {tests[folder]:5} tests  {folder}")
