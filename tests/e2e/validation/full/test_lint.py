"""The expensive tests of ``../test_lint.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.command import preflight


@pytest.mark.parametrize(
    ("when", "expected"),
    [
        ("facts.os.family == 'Linux'", "is never 'Linux'; did you mean 'linux'?"),
        ("{{ facts.os.family != 'debian' }}", "is never 'debian': it is one of windows, linux,"),
        ('facts.os.name == "Ubuntu"', "is never 'Ubuntu': write 'ubuntu'"),
        ("facts.os.arch == 'x86_64'", "is never 'x86_64': write 'amd64'"),
        ("facts.os.name in ['debian'] or facts.os.name == 'Windows 11'", ""),
        ("facts.os.family == 'linux' and facts.os.arch == 'arm64'", ""),
    ],
)
def test_warns_about_impossible_fact_comparison(tmp_path: Path, when: str, expected: str) -> None:
    when = when.replace('"', '\\"')
    (tmp_path / "play.yml").write_text(f'tasks:\n  - {{when: "{when}", shell: {{cmd: "true"}}}}\n')
    for command in ("validate", "check"):
        result = preflight(tmp_path, command, "play.yml")
        assert result.code == (2 if expected and "it is one of" not in expected else 0)
        assert expected in result.out + result.err
        assert ("is never" in result.out + result.err) is bool(expected)


def test_warns_once_about_an_action_condition(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(
        "tasks:\n  - {uses: preflight/linux-screen, when: facts.os.family == 'macos'}\n"
    )
    assert preflight(tmp_path, "validate", "play.yml").err.count("is never 'macos'") == 1
