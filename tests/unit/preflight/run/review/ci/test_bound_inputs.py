"""Inputs that no diff shows are bound to the review too."""

import sys

import pytest

from preflight.events import TaskStarted
from preflight.plan.review import Fingerprint
from tests.support.reviews import ReviewedSite

PLUGIN = """#!{python}
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve

class Copy:
    name = "copy"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        {check}
        return CheckResult(True, "would copy")

    def apply(self, ctx, args, handle):
        {apply}
        return ApplyResult("copied")

serve(Copy)
"""


@pytest.fixture
def site(tmp_path):
    return ReviewedSite(tmp_path)


def run(script):
    return {"shell": {"script": script, "working_dir": "{{ root }}"}}


async def approved(site, tasks, **keys):
    site.playbook(tasks, **keys)
    return (await site.check()).approve()


def install_plugin(site, *, check="pass", apply="pass"):
    """Install the plugin ``copy`` with these statements, and return a task that uses it."""
    program = site.folder / "plugins/preflight-plugin-copy"
    program.parent.mkdir(exist_ok=True)
    program.write_text(PLUGIN.format(python=sys.executable, check=check, apply=apply))
    program.chmod(0o755)
    (site.folder / "film").write_text("reviewed")
    return {"module": "copy", "params": {"source": str(site.folder / "film")}}


async def test_source_that_changes_while_a_plugin_uses_it_fails_the_task(site):
    task = install_plugin(site, apply="Path(args['source']).write_text('other')")
    applied = await site.run(review=await approved(site, {"copy": task}))
    assert applied.outcomes == {"copy": "failed"}
    assert "changed while the plugin was using it" in applied.tasks["copy"].error


ASK = {"register": "it", **run("echo 7")}


def install_copying_plugin(site, *, before_copy="pass"):
    """Return a task whose plugin chooses the source itself, so that no param names it."""
    paths = f"{str(site.root / 'out')!r}, {str(site.folder / 'film')!r}"
    install_plugin(
        site, check=f"handle.compare({paths})", apply=f"{before_copy}; handle.copy({paths})"
    )
    return {"module": "copy"}


@pytest.mark.parametrize(
    ("moment", "waits", "expected"),
    [
        ("never", True, (0, "reviewed")),
        ("after the review", False, (3, None)),
        ("in the run", True, (1, None)),  # the plugin's request fails
        ("in the apply", False, (1, None)),
    ],
)
async def test_source_that_a_plugin_chooses_is_bound(site, moment, waits, expected):
    film = site.folder / "film"
    overwrite = f"Path({str(film)!r}).write_text('other')"
    task = install_copying_plugin(site, before_copy=overwrite if moment == "in the apply" else "0")
    review = await approved(site, {"first": run("true"), "copy": task} if waits else {"copy": task})
    if moment == "after the review":
        film.write_text("other")

    def edit_in_the_run(event):
        if moment == "in the run" and isinstance(event, TaskStarted):
            film.write_text("other")

    applied = await site.run(edit_in_the_run, review=review)
    assert (applied.code, site.read("out")) == expected


def is_keyed(event):
    return bool(Fingerprint.parse(event.difference).key_id)


@pytest.mark.parametrize("mode", [0o644, 0o600])
async def test_private_source_of_a_plugin_forces_a_keyed_digest(site, mode):
    site.playbook({"copy": install_copying_plugin(site)})
    (site.folder / "film").chmod(mode)
    assert is_keyed((await site.check()).tasks["copy"]) == (mode == 0o600)


def secret_pin(site, value):
    (site.folder / "pin").write_text(value)
    return {"pin": f"@{site.folder}/pin"}


@pytest.mark.parametrize(("pin", "code"), [("123", 0), ("456", 3)])
async def test_secret_beside_an_unknown_result_is_bound_even_if_too_short_to_mask(site, pin, code):
    use = run("test {{ it.stdout + pin }}")
    site.playbook({"ask": ASK, "use": use, "plain": run("test {{ it.stdout }}")})
    check = await site.check(secret_vars=secret_pin(site, "123"))
    assert (is_keyed(check.tasks["use"]), is_keyed(check.tasks["plain"])) == (True, False)
    applied = await site.run(review=check.approve(), secret_vars=secret_pin(site, pin))
    assert applied.code == code


async def test_review_under_another_key_says_so(site):
    site.playbook({"use": run("test {{ pin }}")}, health=[run("true")])
    secret_vars = secret_pin(site, "example-pin")
    review = (await site.check(secret_vars=secret_vars)).approve()
    (site.folder / ".preflight/state/key").unlink()
    applied = await site.run(review=review, secret_vars=secret_vars)
    assert "another key" in applied.refusals["use"]


@pytest.mark.parametrize(("field", "is_bound"), [("user", True), ("password", False)])
async def test_become_of_a_waiting_task_is_bound_without_its_password(site, field, is_bound):
    fingerprints = set()
    for value in "ab":
        become = {"user": "kiosk", "password": "x", field: "{{ value }}"}
        use = {"become": become, **run("test {{ it.stdout }}")}
        site.playbook({"ask": ASK, "use": use}, vars={"value": value})
        fingerprints.add((await site.check()).tasks["use"].difference)
    assert len(fingerprints) == (2 if is_bound else 1)


async def test_health_check_is_bound_under_the_key_if_it_holds_a_secret(site):
    site.playbook({"use": run("test {{ pin }}")}, health=[run("test example-pin")])
    secret_vars = secret_pin(site, "example-pin")
    review = (await site.check(secret_vars=secret_vars)).approve()
    assert (await site.run(review=review, secret_vars=secret_vars)).code == 0
    (site.folder / ".preflight/state/key").unlink()
    assert (await site.check(secret_vars=secret_vars)).approve().health != review.health
