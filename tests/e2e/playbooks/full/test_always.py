"""The expensive tests of ``../test_always.py``."""

from tests.e2e.playbooks.test_always import log
from tests.e2e.playbooks.test_always import site as site


def test_runs_after_a_failure_and_again_in_the_retry(site, tmp_path):
    site.playbook(
        log("first"),
        log("stop"),
        log("update", "[ -e fixed ]"),
        log("start", always=True, depends_on=["stop", "update"]),
        log("unwanted", always=True, when=False),
        log("last"),
    )
    site.apply(code=1)
    assert site.read("log") == "first stop update start "
    (tmp_path / "fixed").touch()
    site.run("retry")
    assert site.read("log") == "first stop update start stop update start last "
