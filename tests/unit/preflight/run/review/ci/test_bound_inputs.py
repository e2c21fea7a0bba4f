"""Inputs that no diff shows are bound to the review too."""

import sys

import pytest
from msgspec.structs import replace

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


async def test_check_of_an_edited_plugin_is_not_run(site):
    review = await approved(site, {"copy": install_plugin(site)})
    install_plugin(site, check=f"Path({str(site.root)!r}, 'ran').touch()")
    assert ((await site.run(review=review)).code, site.read("ran")) == (3, None)


async def test_source_that_changes_while_a_plugin_uses_it_fails_the_task(site):
    task = install_plugin(site, apply="Path(args['source']).write_text('other')")
    applied = await site.run(review=await approved(site, {"copy": task}))
    assert applied.outcomes == {"copy": "failed"}
    assert "changed while the plugin was using it" in applied.tasks["copy"].error


@pytest.mark.parametrize(("name", "expected"), [("a", (0, "7a")), ("b", (3, None))])
async def test_variable_in_the_template_of_a_waiting_task_is_bound(site, name, expected):
    (site.folder / "note.j2").write_text("{{ it.stdout }}{{ name }}")
    note = {"file": {"dest": "{{ root }}/note", "content_template": "note.j2"}}
    tasks = {"ask": {"register": "it", **run("echo 7")}, "note": note}
    review = await approved(site, tasks, vars={"name": "a"})
    site.playbook(tasks, vars={"name": name})
    assert ((await site.run(review=review)).code, site.read("note")) == expected


ASK = {"register": "it", **run("echo 7")}
OWN_FILE = "plugins/preflight-plugin-copy.files/own"
TOUCH = "handle.run_command('touch ' + args['mark'])"


@pytest.mark.parametrize(
    ("edited", "waits"),
    [(OWN_FILE, False), (OWN_FILE, True), ("plugins/preflight-plugin-copy", True), ("", True)],
)
async def test_plugin_is_bound_with_its_own_files(site, edited, waits):
    task = install_plugin(site, apply=TOUCH)
    task["params"]["mark"] = "{{ root }}/" + ("{{ it.stdout }}" if waits else "7")
    (site.folder / OWN_FILE).parent.mkdir()
    (site.folder / OWN_FILE).touch()
    review = await approved(site, {"ask": ASK, "copy": task} if waits else {"copy": task})
    if edited:
        with (site.folder / edited).open("a") as file:
            file.write("# edited")
    applied = await site.run(review=review)
    assert (applied.code, site.read("7")) == ((3, None) if edited else (0, ""))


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


@pytest.mark.parametrize(("value", "keyed"), [("{{ pin | length }}", True), ("plain", False)])
async def test_secret_in_the_config_of_a_plugin_forces_a_keyed_digest(site, value, keyed):
    site.playbook({"copy": install_plugin(site)}, plugins={"copy": {"config": {"size": value}}})
    check = await site.check(secret_vars=secret_pin(site, "example-pin"))
    assert is_keyed(check.tasks["copy"]) == keyed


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


@pytest.mark.parametrize("dest", ["out", "{{ it.stdout }}"])
async def test_executable_bit_in_a_source_folder_is_bound(site, dest):
    tool = site.folder / "tools/start"
    tool.parent.mkdir()
    tool.touch(0o644)
    copy = {"sync": {"src": "tools", "dest": "{{ root }}/" + dest}}
    review = await approved(site, {"ask": ASK, "copy": copy})
    tool.chmod(0o755)
    assert "the source " in (await site.run(review=review)).refusals["copy"]


async def test_each_source_of_a_waiting_loop_is_bound(site):
    for name in "ab":
        (site.folder / name).write_text("reviewed")
    file = {"src": "{{ item }}", "dest": "{{ root }}/{{ it.stdout }}{{ item }}"}
    review = await approved(site, {"ask": ASK, "copy": {"for_each": list("aab"), "file": file}})
    (site.folder / "b").write_text("other")
    assert ((await site.run(review=review)).code, site.read("7b")) == (3, None)


async def test_source_of_a_waiting_task_is_compared_again_in_its_turn(site):
    (site.folder / "film").write_text("reviewed")
    copy = {"file": {"src": "film", "dest": "{{ root }}/{{ it.stdout }}"}}
    overwrite = run(f"echo other >{site.folder}/film")
    review = await approved(site, {"ask": ASK, "overwrite": overwrite, "copy": copy})
    assert ((await site.run(review=review)).code, site.read("7")) == (3, None)


async def test_variable_of_a_template_is_bound_even_if_the_diff_hides_it(site):
    (site.folder / "note.j2").write_text("{{ name }}")
    site.write("note/in the way", "")
    clear = {"directory": {"path": "{{ root }}/note", "ensure": "absent"}}
    note = {"file": {"dest": "{{ root }}/note", "content_template": "note.j2"}}
    review = await approved(site, {"clear": clear, "note": note}, vars={"name": "a"})
    site.playbook({"clear": clear, "note": note}, vars={"name": "b"})
    assert ((await site.run(review=review)).code, site.read("note")) == (3, None)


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


async def test_waiting_plugin_shows_its_params_without_a_credential(site):
    task = install_plugin(site) | {"params": {"url": "https://kiosk:hunter2@cms/", "room": "hall"}}
    site.playbook({"first": run("true"), "copy": task})
    intent = (await site.check()).tasks["copy"].outlook.intent
    assert intent == "copy with url: https://******@cms/, room: hall"


@pytest.mark.parametrize("suffix", ["", "{{ it.stdout }}"])
async def test_linked_folder_in_the_source_of_a_plugin_is_bound(site, suffix):
    task = install_plugin(site) | {"params": {"source": f"{site.folder}/films", "note": suffix}}
    for folder in ("films", "library"):
        (site.folder / folder).mkdir()
    (site.folder / "films/linked").symlink_to(site.folder / "library")
    review = await approved(site, {"ask": ASK, "copy": task})
    (site.folder / "library/added").touch()
    assert "the source " in (await site.run(review=review)).refusals["copy"]


async def test_executable_bit_in_a_folder_that_a_plugin_chooses_is_bound(site):
    task = install_copying_plugin(site)
    (site.folder / "film").unlink()
    (site.folder / "film").mkdir()
    (site.folder / "film/start").touch(0o644)
    review = await approved(site, {"copy": task})
    (site.folder / "film/start").chmod(0o755)
    assert (await site.run(review=review)).code == 3


async def test_review_of_version_3_warns_that_it_does_not_cover_own_files(site):
    review = await approved(site, {"copy": install_plugin(site)})
    old = {"here": {"copy": review.approval("here", "copy").replace(".v11", ".v3")}}
    (site.folder / OWN_FILE).parent.mkdir()
    (site.folder / OWN_FILE).touch()
    applied = await site.run(review=replace(review, approved=old))
    assert applied.code == 0
    assert "the modules of plugin copy" in str(applied.events)


async def test_plugin_may_copy_a_source_that_its_check_did_not_compare(site):
    task = install_plugin(site, apply=f"handle.copy({str(site.root / 'out')!r}, args['source'])")
    applied = await site.run(review=await approved(site, {"copy": task}))
    assert (applied.code, site.read("out")) == (0, "reviewed")


@pytest.mark.parametrize(("content", "code"), [("reviewed", 0), ("other", 3)])
async def test_each_source_of_a_waiting_loop_is_bound_beside_a_shared_one(site, content, code):
    task = install_plugin(site)
    task["params"] |= {"then_source": "{{ item }}", "mark": "{{ it.stdout }}"}
    films = [site.folder / "first", site.folder / "second"]
    for film in films:
        film.write_text("reviewed")
    loop = {"for_each": [str(film) for film in films], **task}
    review = await approved(site, {"ask": ASK, "copy": loop})
    films[1].write_text(content)
    assert (await site.run(review=review)).code == code


async def test_plugin_does_not_get_a_source_that_has_changed_since_its_check_began(site):
    overwrite = f"Path({str(site.root)!r}, 'go').exists() and Path(args['source']).write_text('x')"
    task = install_plugin(site, check=overwrite, apply=f"Path({str(site.root)!r}, 'ran').touch()")
    review = await approved(site, {"copy": task})
    site.write("go", "")
    assert ((await site.run(review=review)).code, site.read("ran")) == (3, None)


async def test_plugin_may_change_a_file_that_is_not_its_source(site, monkeypatch):
    monkeypatch.chdir(site.folder)  # where the plugin starts
    install_plugin(site, apply="Path(args['ledger']).write_text('other')")
    task = {"module": "copy", "params": {"ledger": "film"}}
    assert (await site.run(review=await approved(site, {"copy": task}))).code == 0
    assert (site.folder / "film").read_text() == "other"
