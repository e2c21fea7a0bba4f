"""Notes belong to the account that logs in."""

from preflight.targets.local.target import LocalTarget
from tests.support.reviews import ReviewedSite


async def test_notes_never_use_the_become_of_their_tasks(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    for_notes, for_tasks = [], []
    real_exec = LocalTarget.exec

    async def spy(self, script, *, become=None, **options):
        (for_notes if "f=$d/" in script else for_tasks).append(become)
        return await real_exec(self, script, **options)  # without sudo, which may be missing

    monkeypatch.setattr(LocalTarget, "exec", spy)
    site = ReviewedSite(tmp_path)
    as_root = {"shell": {"script": "true"}, "become": {"user": "root"}}
    site.playbook({"page": as_root, "restart": {**as_root, "on_change": ["page"]}})
    assert (await site.run()).code == 0
    assert any(for_tasks)
    assert set(for_notes) == {None}
    names = sorted(path.name for path in (tmp_path / "state").rglob("notes/*.json"))
    assert (len(names), sum(name.startswith("lock-") for name in names)) == (3, 1)
