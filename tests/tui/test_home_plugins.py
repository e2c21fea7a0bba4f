"""What the plugins and actions tabs remember and offer."""

from pathlib import Path

import pytest

from preflight.events.masking import MASK
from preflight.plugins.descriptors import DescriptorCache
from preflight_tui.views.plugins.plugin_text import plugin_line
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from tests.support.command import preflight


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("TMUX", raising=False)
    Path("preflight.yml").write_text("project: p\n")


def test_a_failure_in_a_run_is_shown_before_the_path_and_remembered_without_secrets(
    tmp_path, monkeypatch
):
    plugin = tmp_path / "plugins/preflight-plugin-lamp"
    plugin.parent.mkdir()
    plugin.write_text("#!/bin/sh\necho refused hunter2-token >&2\nexit 3\n")
    plugin.chmod(0o755)
    Path("site.yml").write_text("tasks: [{name: On, module: lamp, params: {key: '{{ key }}'}}]")
    argv = "check", "site.yml", "--secret-var", "key=hunter2-token", "--output", "json"
    store = Store(EngineClock())
    store.feed_all(preflight(tmp_path, *argv).out.encode().splitlines())
    assert f"failed: refused {MASK}" in text_of(plugin_line(store.plugins, "lamp"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home/.cache"))
    start = DescriptorCache().last_known(plugin).last_start
    assert start.stderr_tail == [f"refused {MASK}"]
    assert "hunter2" not in start.error
