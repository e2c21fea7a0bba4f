"""The expensive tests of ``../ci/test_bound_inputs.py``."""

import pytest
from msgspec.structs import replace

from tests.unit.preflight.run.review.ci.test_bound_inputs import (
    ASK,
    approved,
    install_copying_plugin,
    install_plugin,
    is_keyed,
    run,
    secret_pin,
)
from tests.unit.preflight.run.review.ci.test_bound_inputs import site as site


async def test_check_of_an_edited_plugin_is_not_run(site):
    review = await approved(site, {"copy": install_plugin(site)})
    install_plugin(site, check=f"Path({str(site.root)!r}, 'ran').touch()")
    assert ((await site.run(review=review)).code, site.read("ran")) == (3, None)


@pytest.mark.parametrize(("name", "expected"), [("a", (0, "7a")), ("b", (3, None))])
async def test_variable_in_the_template_of_a_waiting_task_is_bound(site, name, expected):
    (site.folder / "note.j2").write_text("{{ it.stdout }}{{ name }}")
    note = {"file": {"dest": "{{ root }}/note", "content_template": "note.j2"}}
    tasks = {"ask": {"register": "it", **run("echo 7")}, "note": note}
    review = await approved(site, tasks, vars={"name": "a"})
    site.playbook(tasks, vars={"name": name})
    assert ((await site.run(review=review)).code, site.read("note")) == expected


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


@pytest.mark.parametrize(("value", "keyed"), [("{{ pin | length }}", True), ("plain", False)])
async def test_secret_in_the_config_of_a_plugin_forces_a_keyed_digest(site, value, keyed):
    site.playbook({"copy": install_plugin(site)}, plugins={"copy": {"config": {"size": value}}})
    check = await site.check(secret_vars=secret_pin(site, "example-pin"))
    assert is_keyed(check.tasks["copy"]) == keyed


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
