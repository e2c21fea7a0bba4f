"""A result does not count if a source changed while its task ran, even if it was put back."""

import io
import tarfile

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.support.site import sh
from tests.unit.preflight.status.ci.test_assessment import IN_ORDER, PAGE, Project


class EditedProject(Project):
    def set_source(self, name, text):
        if not name.endswith(".tar"):
            self.write(name, text)
            return
        with tarfile.open(self.folder / name, "w") as archive:
            member = tarfile.TarInfo("page")
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text.encode()))

    async def run_with(self, sink, **options):
        """Run the playbook. ``sink`` acts on an event before the run goes on."""
        request = Request(playbook=self.folder / "site.yml", folder=self.folder, **options)
        async with Engine(prepare(request)) as engine:
            engine.add_sink(sink)
            assert await engine.run() == 0


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    site = EditedProject(tmp_path)
    site.write("in/a", "first")
    return site


async def test_a_source_that_an_earlier_task_builds_is_in_order(site):
    site.write("page.txt", "old")
    site.playbook(sh("printf built >page.txt; touch built", creates="built"), PAGE)
    await site.apply()
    assert (site.read("page"), await site.verdict()) == ("built", IN_ORDER)
