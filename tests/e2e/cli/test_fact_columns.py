"""``facts --fact``, and the custom facts that the home screen shows."""

import pytest

from preflight.records.last_seen import last_seen_path, read_last_seen
from tests.support.command import preflight
from tests.support.secret_project import make_project

SECRET = "Wren-4417-k"
FACTS = {
    "player": "echo 1.4; echo beta",
    "wifi": f"echo key {SECRET}",
    "api_token": "echo abcdef",
    "log": "seq 1000",
    "broken": "no-such-program",
}


@pytest.fixture
def project(tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    make_project(tmp_path, {"wifi": SECRET}, inventory={"hosts": hosts}, facts=FACTS)
    return tmp_path


@pytest.mark.parametrize(
    ("name", "hint"),
    [("player", "'own.player'"), ("os.versoin", "'os.version'"), ("zzz", "csv"), ("", "is empty")],
)
def test_an_unknown_fact_is_refused_before_any_contact(project, name, hint):
    outcome = preflight(project, "facts", "--fact", name)
    assert (outcome.code, hint in outcome.err) == (2, True), outcome.err
    assert not last_seen_path(project).exists()


def test_custom_facts_are_kept_without_secrets_until_they_are_gathered_again(project):
    assert preflight(project, "facts").code == 0
    assert preflight(project, "facts", "--fact", "cpus").code == 0
    kept = dict(read_last_seen(project)["a"].own_facts)
    assert len(kept.pop("log")) == 200
    masked = {"wifi": "key ******", "api_token": "******"}
    assert kept == {"player": "1.4\nbeta", "broken": None, **masked}
