"""Plugin schemas in ``plugin info`` and ``validate``."""

from __future__ import annotations

from pathlib import Path

from tests.support.command import preflight

ROOT = Path(__file__).parents[3]


def test_uses_the_projects_init_timeout(tmp_path: Path) -> None:
    (tmp_path / "plugins").mkdir()
    plugin = tmp_path / "plugins" / "preflight-plugin-slow"
    plugin.write_text("#!/bin/sh\nread line\nexec sleep 60\n")
    plugin.chmod(0o755)
    (tmp_path / "preflight.yml").write_text("settings: {init_timeout: 200ms}\n")
    for parts in (["list"], ["info", "slow"], ["lock"]):
        shown = preflight(tmp_path, "plugin", *parts)
        assert shown.code == 1
        assert "did not respond to initialize in 0.2 s" in shown.out + shown.err
