"""Follow docs/plugins/postgres-plugin.md, and set a player's volume, with the real servers."""

import shutil
from pathlib import Path

import pytest

from tests.support.pages import files
from tests.support.sshd import accounts_skip_reason

PLUGINS = {
    "postgres_role": dict(files("docs/plugins/postgres-plugin.md"))[
        "preflight-plugin-postgres_role"
    ],
    "mpv_volume": Path(__file__).with_name("preflight-plugin-mpv_volume").read_text(),
}
INITDB = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
SKIP_REASON = accounts_skip_reason() or ("" if INITDB and shutil.which("mpv") else "no servers")

pytestmark = pytest.mark.skipif(bool(SKIP_REASON), reason=SKIP_REASON or "-")


@pytest.mark.parametrize("name", PLUGINS)
def test_plugin_is_short(name):
    assert len(PLUGINS[name].splitlines()) <= 60
