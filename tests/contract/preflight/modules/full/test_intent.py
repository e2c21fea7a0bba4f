"""The expensive tests of ``../test_intent.py``."""

import shutil

import pytest

from preflight.interfaces.transfers import LARGE_BYTES
from tests.contract.preflight.modules.test_intent import ACCOUNT, ROOT, needs_root, owners
from tests.contract.preflight.modules.test_intent import home as home
from tests.contract.preflight.modules.test_intent import warnings as warnings


@needs_root
@pytest.mark.parametrize(
    ("module", "key", "params"),
    [
        ("file", "dest", {"content": "x"}),
        ("file", "dest", {"content": "x", "mode": "0755", "validate": ["cat", "%s"]}),
        ("file", "dest", {"src": "large"}),
        ("file_line", "path", {"line": "x", "create": True}),
        ("directory", "path", {}),
        ("directory", "path", {"mode": "0700"}),
        ("sync", "dest", {"src": "tree"}),
        ("archive", "dest", {"src": "tree.tar"}),
        ("symlink", "path", {"to": "nowhere", "force": True}),
    ],
)
async def test_what_root_creates_in_a_home_is_the_accounts(
    bench, home, warnings, module, key, params
):
    (bench.folder / "large").write_bytes(bytes(LARGE_BYTES + 1))
    (bench.folder / "tree/sub").mkdir(parents=True)
    (bench.folder / "tree/sub/page").write_text("x")
    shutil.make_archive(str(bench.folder / "tree"), "tar", bench.folder / "tree")
    locked = home / "locked"
    locked.mkdir()
    trips = []
    for folder in (locked, home):
        bench.target.reset_counts()
        await bench.converge(module, **params, **{key: f"{folder}/.config/it's/new"})
        trips.append(bench.target.exec_count)
    assert owners(home / ".config", *(home / ".config").rglob("*")) == {ACCOUNT}
    assert owners(home.parent, locked, *locked.rglob("*")) == {ROOT}
    assert trips[1] <= trips[0]
    assert not warnings
