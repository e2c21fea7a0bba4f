"""Keep a sample of the most expensive test files in the quick tests.

The other tests of these files count as slow: they run with ``--run-slow``, or when a file is named.
"""

from __future__ import annotations

from collections import Counter

import pytest

STRIDE = 4
"""One in this many tests is kept, starting with the first of each file."""

SAMPLED_FILES = {
    "tests/contract/preflight/modules/test_build.py",
    "tests/tui/test_snapshots.py",
    "tests/unit/plugins/test_signage_sync.py",
    "tests/unit/preflight/project/playbook/test_ansible.py",
    "tests/unit/preflight/run/review/test_all_or_nothing.py",
    "tests/unit/preflight/run/review/test_approved_restarts.py",
    "tests/unit/preflight/run/review/test_bound_inputs.py",
    "tests/unit/preflight/run/review/test_rules.py",
    "tests/unit/preflight/run/state/test_other_playbooks.py",
    "tests/unit/preflight/run/state/test_unfinished_items.py",
    "tests/unit/preflight/run/target/test_prefetch.py",
    "tests/unit/preflight/run/target/test_resumption.py",
    "tests/unit/preflight/status/test_assessment.py",
    "tests/unit/preflight/status/test_edited_sources.py",
    "tests/unit/preflight/targets/posix/test_shell.py",
}


def mark_unsampled_as_slow(items: list[pytest.Item]) -> None:
    """Mark the tests of :data:`SAMPLED_FILES` that are not in the sample."""
    seen: Counter[str] = Counter()
    for item in items:
        file = item.nodeid.partition("::")[0]
        if file in SAMPLED_FILES and not item.get_closest_marker("slow"):
            if seen[file] % STRIDE:
                item.add_marker("slow")
            seen[file] += 1
