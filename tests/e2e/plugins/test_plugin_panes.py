"""What real runs give the panes Output, Plugins, Capabilities and Wire."""

import json

import pytest

from tests.support.command import preflight


@pytest.fixture(autouse=True)
def two_targets(tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("k1", "k2")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


def test_unfetched_plugin_has_not_failed(tmp_path):
    (tmp_path / "preflight.yml").write_text("plugins: {cms: 127.0.0.1/museum/plugins/cms@v1}\n")
    outcome = preflight(tmp_path, "plugin", "list")
    assert "cms - not fetched" in " ".join(outcome.out.split())
    assert "run preflight plugin fetch" in outcome.err
