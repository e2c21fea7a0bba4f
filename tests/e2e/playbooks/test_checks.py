"""The modules ``assert``, ``debug`` and ``stat``, which only read."""

import os
from shlex import quote

import pytest

from preflight.errors import ModuleError
from tests.support.modules import workbench
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


@pytest.mark.parametrize("value", ["false", "", 0, None, [False]])
def test_assert_never_passes_on_a_false_value(site, value):
    site.playbook({"assert": {"that": "ready"}}, vars={"ready": value})
    site.apply(code=1)


def test_output_is_never_evaluated_as_a_condition(site):
    read = {**sh("echo '1 == 2'"), "register": "read"}
    site.playbook(read, {"assert": {"that": "{{ read.stdout }}"}})
    site.apply("--ignore-warning", "constant_condition")


@pytest.mark.parametrize(
    ("task", "message"),
    [
        ({"assert": {"that": []}}, "that needs a condition"),
        ({"assert": {"that": ["1 +"]}}, "/assert/that/0"),
        ({"assert": {"that": "{{ 1 }} == 2"}}, "must be one expression"),
        ({"assert": {"that": "sise > 1"}}, "sise is not defined"),
        ({"debug": {}}, "either msg or var"),
    ],
)
def test_mistakes_are_found_before_the_run(site, task, message):
    site.playbook(task)
    assert message in site.run("validate", "site.yml", code=2)


def test_debug_is_shown_by_default_and_masked(site):
    site.playbook({"debug": {"msg": "hi {{ token }}"}}, {"debug": {"var": "{'a': [token]}"}})
    output = site.run("check", "site.yml", "--secret-var", 'token=rose"bud\\x')
    assert "here info: hi ***" in output
    assert '"a": [' in output
    assert "rose" not in output


async def test_stat_fails_if_it_cannot_tell(tmp_path, monkeypatch):
    (tmp_path / "closed").mkdir(0)
    async with workbench(tmp_path) as bench:
        if os.getuid() == 0:
            execute, drop = bench.target.exec, "setpriv --bounding-set=-all --inh-caps=-all sh -c "
            monkeypatch.setattr(
                bench.target, "exec", lambda text, **more: execute(drop + quote(text), **more)
            )
        with pytest.raises(ModuleError, match="closed: Permission denied"):
            await bench.check("stat", path=str(tmp_path / "closed/below/film"))
