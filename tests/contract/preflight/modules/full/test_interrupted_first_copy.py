"""The expensive tests of ``../test_interrupted_first_copy.py``."""

import pytest

from preflight.errors import ModuleError
from preflight.transfers.posix import PosixFolders
from tests.contract.preflight.modules.test_interrupted_first_copy import pytestmark as pytestmark
from tests.contract.preflight.modules.test_interrupted_first_copy import sources as sources


async def interrupted(*_args, **_keys):
    raise ModuleError("interrupted")


@pytest.mark.parametrize(
    ("module", "task", "existed", "expected"),
    [
        ("sync", {"src": "src", "owner": 47001, "group": 47002}, False, (47001, 47002)),
        ("sync", {"src": "src", "group": 47002}, False, (0, 47002)),
        ("archive", {"src": "a.tar", "owner": 47001}, False, (47001, 0)),
        ("sync", {"src": "src", "owner": 47001}, True, (0, 0)),
    ],
)
async def test_next_apply_ends_as_an_uninterrupted_one(
    bench, tmp_path, monkeypatch, module, task, existed, expected
):
    whole, cut = tmp_path / "whole/dest", tmp_path / "cut/dest"
    if existed:
        whole.mkdir(parents=True)
        cut.mkdir(parents=True)
    await bench.converge(module, **task, dest=str(whole))
    with monkeypatch.context() as patch:
        patch.setattr(PosixFolders, "commit", interrupted)
        with pytest.raises(ModuleError, match="interrupted"):
            await bench.apply(module, **task, dest=str(cut))
    await bench.converge(module, **task, dest=str(cut))
    for dest in (whole, cut):
        assert (dest.stat().st_uid, dest.stat().st_gid) == expected
        assert (dest.stat().st_mode & 0o7777, dest.parent.stat().st_uid) == (0o755, 0)
